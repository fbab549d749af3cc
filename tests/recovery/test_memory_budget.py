"""The portable engine keeps all items in memory. It rejects writes beyond a budget, and names a directory that cannot fit."""

import gc
import subprocess
import sys
from contextlib import closing

import pytest
import trio
from structlog.testing import capture_logs

from cluster.clusters import until
from dynamodb.support.clients import connect, create_table
from dynamodb.support.server import DEV, command, serving
from lsm.engines import put
from lsm.nodes import apply, items, state
from lsm.nodes import create as create_replica
from recovery.test_disks import create, running
from trinamo.base import StorageDamaged, StorageError
from trinamo.lsm import DirectoryStorage, MemoryStorage, Store
from trinamo.lsm.row_memory import ROW_MEMORY, RowMemory
from trinamo.lsm.sorted_rows import SortedRows
from trinamo.model.requests.errors import ApiError
from trinamo.server.nodes.node_report import report_of
from trinamo.world import memory_limits
from trinamo.world.storage import DATA

BUDGET = "TRINAMO_PORTABLE_MEMORY"
FULL = f"memory for items is full.*{BUDGET}"
ON_LINUX = pytest.mark.skipif(sys.platform != "linux", reason="needs Linux's limits")


@pytest.fixture(autouse=True)
def _alone_on_the_portable_engine(monkeypatch):
    """Other tests may have left stores open, and must not inherit a budget."""
    monkeypatch.setenv("TRINAMO_STORAGE_ENGINE", "portable")
    for name, value in vars(RowMemory()).items():
        monkeypatch.setattr(ROW_MEMORY, name, value)


def key(number):
    return {"pk": {"S": str(number)}}


def item(number):
    return key(number) | {"v": {"S": "x" * 100_000}}


async def fill(cluster, *, stream=False):
    await create(cluster)
    if stream:
        enabled = {"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"}
        await cluster.ask("UpdateTable", {"TableName": "tab", "StreamSpecification": enabled})
    for number in range(100):
        try:
            await cluster.ask("PutItem", {"TableName": "tab", "Item": item(number)})
        except ApiError:
            return number
    raise AssertionError("no write was rejected")


async def test_beyond_the_budget_only_new_data_is_rejected(monkeypatch, autojump_clock):
    monkeypatch.setenv(BUDGET, "3MiB")
    with capture_logs() as logs:
        async with running(None) as cluster:
            assert 10 <= await fill(cluster) <= 13  # three copies of each
            for operation, request in (
                ("PutItem", {"TableName": "tab", "Item": key(0)}),
                ("BatchWriteItem", {"RequestItems": {"tab": [{"PutRequest": {"Item": key(0)}}]}}),
                ("TransactWriteItems", {"TransactItems": [{"Put": {"TableName": "tab", "Item": key(0)}}]}),
            ):
                with pytest.raises(ApiError, match=FULL) as rejected:
                    await cluster.ask(operation, request)
                assert rejected.value.status == 503
            [problem] = report_of(cluster.own_nodes.slot("n2")).problems
            assert problem.startswith("the memory of n2 is almost full (items take 3.")
            assert problem.endswith(f"{BUDGET} allows 3MiB): writes are rejected")
            await until(cluster, lambda: any("memory almost full" in log["event"] for log in logs))
            assert (await cluster.ask("GetItem", {"TableName": "tab", "Key": key(0)}))["Item"] == item(0)
            for number in range(5):
                await cluster.ask("DeleteItem", {"TableName": "tab", "Key": key(number)})
            await trio.sleep(1)  # for the followers
            await cluster.ask("PutItem", {"TableName": "tab", "Item": item(0)})
            assert not report_of(cluster.own_nodes.slot("n2")).problems


@pytest.mark.slow
async def test_a_deleted_table_is_not_kept_for_its_stream_while_writes_are_rejected(
    monkeypatch, autojump_clock
):
    monkeypatch.setenv(BUDGET, "3MiB")
    with capture_logs() as logs:
        async with running(None) as cluster:
            await fill(cluster, stream=True)
            await cluster.ask("DeleteTable", {"TableName": "tab"})
            await trio.sleep(5)
            assert await fill(cluster) >= 10
    [warning] = [log for log in logs if "stream of a deleted table" in log["event"]]
    assert warning["table"] == "tab"


@pytest.mark.slow
def test_a_directory_beyond_the_budget_opens_and_processes_share_the_budget(monkeypatch, tmp_path):
    with serving("--data", str(tmp_path)) as server:
        client = connect(server.url)
        create_table(client, "tab", sort=None)
        for number in range(20):
            client.put_item(TableName="tab", Item=item(number))
    monkeypatch.setenv(BUDGET, "3MiB")  # more than one copy takes
    with serving("--data", str(tmp_path), "--processes") as server:
        client = connect(server.url)
        assert client.get_item(TableName="tab", Key=key(19), ConsistentRead=True)["Item"] == item(19)
        with pytest.raises(client.exceptions.ClientError, match=FULL):
            client.put_item(TableName="tab", Item=key(0))
        status, health = server.try_change("health", method="GET")
        assert status == 503
        assert "memory" in health["problems"][0]
        assert all("memory" in node["problems"][0] for node in server.view("cluster")["nodes"])
        for number in range(15):
            client.delete_item(TableName="tab", Key=key(number))
        client.put_item(TableName="tab", Item=key(0))


def test_an_invalid_budget_is_named(monkeypatch):
    monkeypatch.setenv(BUDGET, "plenty")
    with pytest.raises(StorageError, match=f"{BUDGET}: 'plenty' is not a size"):
        MemoryStorage().open()


@pytest.mark.slow
def test_a_store_that_was_closed_or_dropped_no_longer_counts(monkeypatch):
    monkeypatch.setenv(BUDGET, "1MiB")
    kept, closed, dropped = (Store.open(MemoryStorage()) for _ in range(3))
    for store in kept, closed, dropped:
        put(store.engine, DATA, (b"key", bytes(600_000)))
    closed.engine.close()
    assert kept.almost_full()
    del store, dropped
    gc.collect()
    assert not kept.almost_full()


def test_the_size_of_rows_follows_every_kind_of_change():
    rows, loaded = SortedRows(), SortedRows()
    for number in range(9):
        rows.put(b"%d" % number, bytes(number))
    rows.put(b"1", bytes(70))
    rows.delete(b"2")
    rows.delete_range(b"4", b"7")
    loaded.load((key, rows.get(key)) for key in rows.keys)
    assert rows.size == loaded.size > 70


def limit_container(monkeypatch, root, size, swap=0, version=2):
    """The limit is that of a parent group, as under systemd."""
    line, file = (
        ("0::/a/b", "a/memory.max") if version == 2 else ("4:memory:/a/b", "memory/a/memory.limit_in_bytes")
    )
    files = {"self/cgroup": f"{line}\n", "meminfo": f"SwapTotal:  {swap >> 10} kB\n", file: f"{size}\n"}
    for name, text in (files | {"a/b/memory.max": "max\n"}).items():
        (root / name).parent.mkdir(parents=True, exist_ok=True)
        (root / name).write_text(text, encoding="utf-8")
    monkeypatch.setattr(memory_limits, "_PROC", root)
    monkeypatch.setattr(memory_limits, "_CGROUPS", root)


@pytest.mark.parametrize("version", [1, 2])
def test_the_default_budget_follows_the_limit_of_a_container(monkeypatch, tmp_path, version):
    limit_container(monkeypatch, tmp_path, 704 << 20, version=version)
    MemoryStorage().open()
    assert ROW_MEMORY.describe().endswith("allows 384MiB")


def write_store(path, rows, size):
    with closing(DirectoryStorage(path)) as storage:
        store = Store.open(storage)
        create_replica(store, 1)
        apply(store, 1, 7, {b"%d" % number: b"x" * size for number in range(rows)})


@pytest.mark.slow
def test_stores_that_would_get_the_process_killed_are_not_loaded(monkeypatch, tmp_path):
    for node in "n1", "n2":
        write_store(tmp_path / node, 10, 100_000)
    limit_container(monkeypatch, tmp_path / "system", 33 << 20)
    with closing(DirectoryStorage(tmp_path / "n1")) as one, closing(DirectoryStorage(tmp_path / "n2")) as two:
        one.open()
        with pytest.raises(StorageError, match=r"\(1.9MiB on disk\) do not fit into 33MiB of memory"):
            two.open()
        limit_container(monkeypatch, tmp_path / "system", 33 << 20, swap=2 << 20)
        assert len(items(Store.open(two), 1)) == 10


@ON_LINUX
@pytest.mark.slow
def test_a_start_that_runs_out_of_memory_says_so_in_one_line(tmp_path):
    write_store(tmp_path / "n1", 400, 400_000)
    limited = ["sh", "-c", 'ulimit -d 160000 && exec "$@"', "sh", *command(*DEV, "--data", str(tmp_path))]
    ended = subprocess.run(limited, capture_output=True, text=True, timeout=60, check=False)
    [line] = ended.stderr.splitlines()
    assert ended.returncode
    assert f"the items in {tmp_path}" in line
    assert "allow more memory" in line


@pytest.mark.slow
def test_a_check_of_a_store_keeps_no_items_but_finds_their_damage(tmp_path):
    write_store(tmp_path, 10, 500)
    with closing(DirectoryStorage(tmp_path, with_items=False)) as storage:
        store = Store.open(storage)
        assert (store.applied(1), items(store, 1)) == (state(7), {})
    with closing(DirectoryStorage(tmp_path)) as storage:
        assert len(items(Store.open(storage), 1)) == 10
    file = tmp_path / "CURRENT/data.sqlite"
    file.write_bytes(file.read_bytes().replace(b"xxxx", b"xyxx"))
    with pytest.raises(StorageDamaged):
        DirectoryStorage(tmp_path, with_items=False).open()
