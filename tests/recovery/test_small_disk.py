"""A real file system that is too small: deletes free its space, and writes resume without a restart."""

import os
import random
import shutil
import subprocess
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from pathlib import Path
from types import SimpleNamespace

import pytest
from botocore.exceptions import ClientError

from dynamodb.support.clients import connect, create_table
from dynamodb.support.server import serving, wait_until

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("storage_engine")]

DISK_SIZE = 128 << 20
SECONDS_MAX = 60
KEPT = {"pk": {"S": "kept"}}


@pytest.fixture
def disk(tmp_path):
    """A tmpfs in a mount namespace of its own. A command after `enter` sees it at `path`, and the test at `outside`."""
    if shutil.which("unshare") is None or shutil.which("nsenter") is None:
        pytest.skip("needs unshare and nsenter")
    script = f'mount -t tmpfs -o size={DISK_SIZE} none "$0" && echo mounted && read _'
    command = ["unshare", "-rm", "sh", "-c", script, tmp_path]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as holder:
        if not holder.stdout.readline():
            pytest.skip("this user cannot mount a file system")
        yield SimpleNamespace(
            path=str(tmp_path / "data"),
            outside=Path(f"/proc/{holder.pid}/root{tmp_path}"),
            enter=["nsenter", "-t", str(holder.pid), "-U", "-m", "--preserve-credentials"],
        )


def key(number):
    return {"pk": {"S": str(number)}}


def error_of(call, **request):
    try:
        call(**request)
    except ClientError as error:
        return str(error)
    return None


def fill(client):
    """Write to a new table until the disk is almost full. Returns the number of items."""
    for name in "large", "small":
        create_table(client, name, sort=None)
    client.put_item(TableName="small", Item=KEPT)
    for number in range(DISK_SIZE // 100_000):
        item = key(number) | {"v": {"B": random.Random(number).randbytes(100_000)}}
        if error := error_of(client.put_item, TableName="large", Item=item):
            assert "The disk is almost full" in error
            return number
    raise AssertionError("the disk never became full")


def wait_for_writes(server, disk, free):
    client = connect(server.url)
    wait_until(lambda: shutil.disk_usage(disk.outside).free > free, "the space is free", SECONDS_MAX)
    wait_until(
        lambda: not error_of(client.put_item, TableName="small", Item=KEPT), "writes resume", SECONDS_MAX
    )
    wait_until(lambda: server.try_change("health", method="GET")[0] == 200, "health is ok", SECONDS_MAX)


@pytest.mark.soak_cases("rocksdb")
def test_a_deleted_table_ends_a_full_disk(disk):
    with serving("--data", disk.path, prefix=disk.enter) as server:
        client = connect(server.url)
        fill(client)
        client.delete_table(TableName="large")
        wait_for_writes(server, disk, DISK_SIZE // 2)
        assert server.stop() == 0


@pytest.mark.soak_cases("portable")
def test_deleted_items_end_a_full_disk_and_the_others_stay(disk):
    with serving("--data", disk.path, prefix=disk.enter) as server:
        client = connect(server.url)
        count = fill(client)
        for number in range(count):
            if number % 3:
                client.delete_item(TableName="large", Key=key(number))
        wait_for_writes(server, disk, DISK_SIZE // 4)
        server.kill()
    with serving("--data", disk.path, prefix=disk.enter) as server:
        pages = connect(server.url).get_paginator("scan").paginate(TableName="large", ConsistentRead=True)
        found = {int(item["pk"]["S"]): item["v"]["B"] for page in pages for item in page["Items"]}
    assert found == {number: random.Random(number).randbytes(100_000) for number in range(0, count, 3)}


def test_after_a_burst_of_large_batches_deletes_and_a_restart_work(disk):
    def write(writer):
        client, value = (
            connect(server.url, read_seconds=SECONDS_MAX),
            random.Random(writer).randbytes(350_000),
        )
        for batch in range(DISK_SIZE >> 20):
            puts = [
                {"PutRequest": {"Item": key(f"{writer} {batch} {n}") | {"v": {"B": value}}}}
                for n in range(20)
            ]
            if error := error_of(client.batch_write_item, RequestItems={"large": puts}):
                return error
        raise AssertionError("the disk never became full")

    with serving("--data", disk.path, prefix=disk.enter) as server:
        client = connect(server.url, read_seconds=SECONDS_MAX)
        for name in "large", "small":
            create_table(client, name, sort=None)
        client.put_item(TableName="small", Item=KEPT)
        with ThreadPoolExecutor() as pool:
            assert all("The disk is almost full" in error for error in pool.map(write, range(4)))
        client.delete_item(TableName="large", Key=key("0 0 0"))
        assert "failed" not in server.complaints()
        server.kill()
    with serving("--data", disk.path, prefix=disk.enter) as server:
        connect(server.url, read_seconds=SECONDS_MAX).delete_table(TableName="large")
        wait_for_writes(server, disk, DISK_SIZE // 3)
        assert "failed" not in server.complaints()


@pytest.mark.soak
def test_after_the_last_byte_was_taken_a_little_space_is_enough_to_delete(disk):
    with serving("--data", disk.path, prefix=disk.enter) as server:
        client = connect(server.url, read_seconds=SECONDS_MAX)
        count = fill(client)
        keys = map(key, range(count))
        with (disk.outside / "other").open("wb", buffering=0) as other:

            def has_failed():
                with suppress(OSError):
                    other.write(bytes(DISK_SIZE))
                error_of(client.delete_item, TableName="large", Key=next(keys))
                return "log writer failed" in server.complaints()

            wait_until(has_failed, "a log writer fails", SECONDS_MAX)
            other.truncate(other.tell() - DISK_SIZE // 8)

        def is_deleted():
            # A call that got a server error may still take effect, and then no later one succeeds.
            return "ResourceNotFound" in (error_of(client.delete_table, TableName="large") or "")

        wait_until(is_deleted, "it is deleted", SECONDS_MAX)
        # Writes need the reserve, a quarter of the disk. The other file can be so large that even empty stores reach into it.
        taken = min((disk.outside / "other").stat().st_size, DISK_SIZE * 3 // 4 - (2 << 20))
        os.truncate(disk.outside / "other", taken)
        wait_for_writes(server, disk, (DISK_SIZE - taken) * 3 // 4)
