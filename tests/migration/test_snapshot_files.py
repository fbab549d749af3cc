"""The files of named snapshots: those of every version are restored, and no damage goes unnoticed."""

import json
import shutil

import pytest

from dynamodb.support.server import serving
from migration.snapshot_fixture import FILES, PRESENT, answers
from trinamo.server.control import snapshot_file
from trinamo.server.control.snapshot_file import SnapshotReader, Unreadable, encode
from trinamo.world.spool import Spool


async def read(contents):
    async def part(position, size):
        return contents[position : position + size]

    return await SnapshotReader(part).snapshot(Spool())


@pytest.mark.slow
@pytest.mark.parametrize("file", sorted(FILES.glob("*.snapshot")), ids=lambda file: file.stem)
def test_the_snapshot_of_any_version_is_restored_whole_in_another_cluster(tmp_path, file):
    (tmp_path / "snapshots").mkdir()
    shutil.copy(file, tmp_path / "snapshots")
    with serving("--data", str(tmp_path), "--nodes", "1") as server:
        server.change("restore", id=file.name.split(".")[1])
        assert answers(server.url) == json.loads(file.with_suffix(".json").read_bytes())


async def test_this_version_writes_the_bytes_of_its_fixture():
    """If this fails, undo the change, or follow docs/design/formats.md."""
    contents = PRESENT.read_bytes()

    async def part(position, size):
        return contents[position : position + size]

    created_at = (await SnapshotReader(part).summary())["created_at"]
    assert b"".join(encode(await read(contents), created_at)) == contents


@pytest.mark.slow
async def test_a_changed_byte_and_a_cut_are_noticed_anywhere():
    whole = PRESENT.read_bytes()
    for at in [*range(200), *range(200, len(whole), 37), len(whole) - 1]:
        flipped = whole[:at] + bytes([whole[at] ^ 0x10]) + whole[at + 1 :]
        for damaged in whole[:at], flipped, whole[:at].ljust(len(whole), b"\0"):
            if damaged != whole:
                with pytest.raises(Unreadable, match="is damaged"):
                    await read(damaged)


@pytest.mark.parametrize("number", ["VERSION", "FORMAT"])
async def test_the_file_of_a_newer_version_is_not_called_damaged(number):
    snapshot = await read(PRESENT.read_bytes())
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(snapshot_file, number, getattr(snapshot_file, number) + 1)
        contents = b"".join(encode(snapshot, 0.0))
    with pytest.raises(Unreadable, match="upgrade Trinamo"):
        await read(contents)
