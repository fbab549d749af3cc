"""Calls that lose an update, and write files in various ways. The C library stands for any native writer."""

import ctypes
import logging
import os
import shutil
import tempfile
import uuid
from pathlib import Path

import boto3
from botocore.exceptions import ClientError

KEY = {"id": "a"}
libc = ctypes.CDLL(None)
log = logging.getLogger("archive")
log.addHandler(logging.FileHandler("messages.txt"))


def table():
    return boto3.resource("dynamodb", region_name="us-east-1").Table("counts")


def write_natively(path):
    descriptor = libc.creat(os.fsencode(path), 0o600)
    assert libc.write(descriptor, b"row\n", 4) == 4
    libc.close(descriptor)


def export(counts, folder):
    count = counts.get_item(Key=KEY, ConsistentRead=True)["Item"]["n"]
    counts.put_item(Item=KEY | {"n": count + 1})
    write_natively(f"{folder}/{uuid.uuid4()}")


# chaos: allow effects
def export_allowed(counts):
    count = counts.get_item(Key=KEY, ConsistentRead=True)["Item"]["n"]
    counts.put_item(Item=KEY | {"n": count + 1})
    write_natively("allowed.bin")


def export_conflicts(counts):
    count = counts.get_item(Key=KEY)["Item"]["n"]
    try:
        counts.put_item(Item=KEY | {"n": count + 1}, Expected={"n": {"Value": count}})
    except ClientError:
        write_natively(f"conflicts/{uuid.uuid4()}")


def with_log_and_cache(counts):
    log.warning("counting")
    write_natively(".cache/entry")
    count = counts.get_item(Key=KEY, ConsistentRead=True)["Item"]["n"]
    counts.put_item(Item=KEY | {"n": count + 1})


def with_scratch_files(counts):
    folder = Path(tempfile.gettempdir(), f"work-{uuid.uuid4()}")
    folder.mkdir()
    (folder / "page").write_text("draft")
    (folder / "page").rename(folder.with_name(f"left-{uuid.uuid4()}"))
    shutil.rmtree(folder)
    folder.with_name("fixed").write_text("draft")
    count = counts.get_item(Key=KEY, ConsistentRead=True)["Item"]["n"]
    counts.put_item(Item=KEY | {"n": count + 1})


def with_files_of_an_earlier_run(counts):
    folder = Path(tempfile.gettempdir(), "work")
    folder.mkdir(exist_ok=True)
    (folder / "page").write_text("draft")
    folder.with_name("report").write_text("draft")
    count = counts.get_item(Key=KEY, ConsistentRead=True)["Item"]["n"]
    counts.put_item(Item=KEY | {"n": count + 1})


def with_native_scratch_file(counts):
    path = Path(tempfile.gettempdir(), str(uuid.uuid4()))
    write_natively(path)
    path.unlink()
    count = counts.get_item(Key=KEY, ConsistentRead=True)["Item"]["n"]
    counts.put_item(Item=KEY | {"n": count + 1})


def with_log_and_temporary_file(counts):
    log.warning("counting")
    with tempfile.NamedTemporaryFile(buffering=0) as file:
        file.write(b"draft")
    count = counts.get_item(Key=KEY, ConsistentRead=True)["Item"]["n"]
    counts.put_item(Item=KEY | {"n": count + 1})


def delete_on_conflict(counts):
    count = counts.get_item(Key=KEY)["Item"]["n"]
    try:
        counts.put_item(Item=KEY | {"n": count + 1}, Expected={"n": {"Value": count}})
    except ClientError:
        Path(tempfile.gettempdir(), "precious").unlink()


def overwrite_on_conflict(counts):
    count = counts.get_item(Key=KEY)["Item"]["n"]
    try:
        counts.put_item(Item=KEY | {"n": count + 1}, Expected={"n": {"Value": count}})
    except ClientError:
        Path(tempfile.gettempdir(), "last-error").write_text("conflict")


def with_dated_copy_and_error_file(counts):
    copy = Path(tempfile.gettempdir(), "copy")
    copy.write_text("draft")
    os.utime(copy, (0, 0))
    copy.with_name("work").mkdir(exist_ok=True)
    (copy.with_name("work") / "page").write_text("draft")
    try:
        counts.put_item(Item=KEY)
    except ClientError:
        copy.with_name("new-error").write_text("failed")


def with_lasting_file(counts, name, mode):
    path = Path(tempfile.gettempdir(), name)
    kept = path.read_text() if mode == "w" else ""
    with path.open(mode) as file:
        file.write(kept + "sent\n")
    count = counts.get_item(Key=KEY, ConsistentRead=True)["Item"]["n"]
    counts.put_item(Item=KEY | {"n": count + 1})
