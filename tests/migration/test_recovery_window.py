"""A table that had point-in-time recovery in format 4 has no history, so its window begins at the upgrade."""

import pytest

from dynamodb.support.backing_up import Db, refused
from migration.answers import HOME
from migration.directories import opened, unpack


@pytest.mark.slow
@pytest.mark.parametrize("name", ["format4-stopped", "format4-killed"])
async def test_the_window_of_an_older_table_begins_at_the_upgrade(name, tmp_path, autojump_clock):
    directory = unpack(name, tmp_path)
    async with opened(directory) as old:
        db = Db(old.cluster, *HOME)
        found = (await db.DescribeContinuousBackups(TableName="vectors"))["ContinuousBackupsDescription"]
        earliest = found["PointInTimeRecoveryDescription"]["EarliestRestorableDateTime"]
        assert directory.time + 9 <= earliest <= db.now
        await db.DeleteItem(TableName="vectors", Key={"id": {"N": "1"}})
        assert (await refused(db.rewind(earliest - 1, SourceTableName="vectors")))[
            0
        ] == "InvalidRestoreTimeException"
        await db.rewind(earliest, SourceTableName="vectors")
        assert [(await db.table(each))["ItemCount"] for each in ("vectors", "copy")] == [2, 3]
