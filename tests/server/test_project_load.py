"""A data directory remembers where its tables came from, and whether their loads finished."""

import itertools
import json
import shutil
from contextlib import asynccontextmanager
from pathlib import Path

import pytest
import trio

from dynamodb.support.backing_up import Db, database, keys
from server.test_initial_changes import EU, TTL, US, gsis, index, recovery, replicas, scaled, template
from trinamo.cli.serve.initial import read_init
from trinamo.server.init.project_file import FILE_NAME, ProjectFile
from trinamo.server.launch.preparation import prepare
from trinamo.world import Durability

DATA = Path("data")
SEEDS = {f"k{number:02}": "seed" for number in range(60)}
SEEDED = "stack.json", "items.json"


def write(name, tree):
    Path(name).parent.mkdir(parents=True, exist_ok=True)
    Path(name).write_text(json.dumps(tree))


def seed(items=None, **properties):
    write("stack.json", template(**properties))
    items = items or [{"pk": {"S": pk}, "g": {"S": g}} for pk, g in SEEDS.items()]
    write("items.json", {"tab": [{"PutRequest": {"Item": item}} for item in items]})


def unnamed(*indexed):
    return template(TableName=None, **gsis(*(index(f"by-{each}", each) for each in indexed)))


class Directory(Db):
    """A cluster that goes through the preparation of many starts."""

    async def start(self, *files, killed_after=None):
        """Return what the start says, or None if it has ended after a request for which `killed_after` is true."""
        cluster, handle = self.cluster, self.cluster.layers.engine
        project = ProjectFile.read(DATA)
        initial, _ = read_init([*map(Path, files)], (), (), (), shared=cluster.config.shared, project=project)

        async def until_killed(request):
            answer = await handle(request)
            if killed_after and killed_after(request.operation):
                scope.cancel()
                await trio.lowlevel.checkpoint()
            return answer

        with trio.CancelScope() as scope, pytest.MonkeyPatch.context() as patch:
            patch.setattr(cluster.layers, "engine", until_killed)
            await prepare(cluster, initial.tables, "http://127.0.0.1:1")
        said = self.capsys.readouterr().err
        return None if scope.cancelled_caught else said

    async def start_and_kill(self):
        assert await self.start(*SEEDED, killed_after="BatchWriteItem".__eq__) is None

    async def indexes(self):
        return {
            name: sorted(each["IndexName"] for each in (await self.table(name))["GlobalSecondaryIndexes"])
            for name in (await self.ListTables())["TableNames"]
        }

    async def has_ttl(self):
        return "AttributeName" in (await self.DescribeTimeToLive(TableName="tab"))["TimeToLiveDescription"]


@pytest.fixture
def directory(tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    for name in "AWS_REGION", "AWS_DEFAULT_REGION":
        monkeypatch.delenv(name, raising=False)

    @asynccontextmanager
    async def directory(**settings):
        async with database(data=tmp_path / DATA, **settings) as db:
            opened = Directory(db.cluster)
            opened.capsys = capsys
            yield opened

    return directory


@pytest.mark.slow
@pytest.mark.parametrize(
    "properties",
    [
        TTL | recovery() | scaled(50),
        replicas(US, {"Region": EU, **recovery()}, **TTL),
        replicas(US, "us-east-2", "us-west-2", MultiRegionConsistency="STRONG"),
    ],
    ids=["settings", "global", "strong"],
)
async def test_a_load_is_completed_wherever_it_was_killed(directory, properties):
    seed(**properties)
    async with directory() as db:
        for count in itertools.count():
            left = itertools.count(count, -1)
            if await db.start(
                *SEEDED,
                killed_after=lambda name, left=left: (
                    name not in ("ListTables", "DescribeTable") and not next(left)
                ),
            ):
                break
            [line] = (await db.start(*SEEDED)).splitlines()
            assert "completed the interrupted load of table tab" in line
            assert await db.items("tab") == SEEDS
            assert await db.start(*SEEDED) == "trinamo: table tab exists in us-east-1, and is not changed\n"
            await db.cluster.reset()
        assert count >= 5


@pytest.mark.slow
@pytest.mark.parametrize("shared", [False, True])
async def test_completion_keeps_the_writes_and_deletes_of_the_user(directory, shared):
    seed(**TTL, **recovery())
    async with directory(shared=shared) as db:
        await db.start_and_kill()
        assert "table tab in us-east-1 is incomplete" in await db.start()
        await db.put("k01", "k59", "own", g="user")
        await db.DeleteItem(TableName="tab", Key={"pk": {"S": "k02"}})
        await db.recover(RecoveryPeriodInDays=3)
        await db.cluster.snapshots.restore(await db.cluster.snapshots.take())
        await db.start_and_kill()
        assert "is incomplete" in await db.start()
        await db.ExecuteStatement(Statement="DELETE FROM tab WHERE pk = 'k30'")
        said = await db.start(*SEEDED)
        assert "with 9 items" in said
        assert "3 days" in said
        kept = {pk: g for pk, g in SEEDS.items() if pk not in ("k02", "k30")}
        assert await db.items("tab") == kept | dict.fromkeys(("k01", "k59", "own"), "user")
        assert await db.has_ttl()
        assert await db.start() == ""


@pytest.mark.slow
async def test_a_key_is_recognized_in_any_spelling_and_ttl_deletes_nothing(directory):
    seed([{"pk": {"N": f"{number}.0"}} for number in range(30)], numbers=["pk"], **TTL)
    async with directory() as db:
        await db.start_and_kill()
        await db.start()
        await db.PutItem(TableName="tab", Item={"pk": {"N": "29"}, "ends": {"N": str(int(db.now) - 9)}})
        assert "with 4 items; the table exists, and differs" in await db.start(*SEEDED)
        assert not await db.has_ttl()


async def test_a_table_that_the_user_has_created_again_gets_no_items(directory):
    seed()
    async with directory() as db:
        await db.start_and_kill()
        await db.start()
        await db.cluster.reset()
        await db.create()
        await db.start(*SEEDED)
        assert await db.items("tab") == {}


@pytest.mark.slow
async def test_a_table_without_a_record_counts_as_finished(directory):
    seed()
    async with directory() as db:
        await db.create()
        for _ in range(2):
            await db.start(*SEEDED)
        assert await db.items("tab") == {}


@pytest.mark.slow
async def test_a_loaded_project_starts_although_its_record_cannot_be_written(directory):
    seed()
    async with directory() as db:
        await db.start(*SEEDED)
        (DATA / FILE_NAME).with_suffix(".partial").mkdir()
        assert "is not changed" in await db.start(*SEEDED)


@pytest.mark.slow
async def test_a_rejected_load_leaves_no_table_so_its_key_can_be_corrected(directory):
    seed(numbers=["pk"], DeletionProtectionEnabled=True)
    async with directory() as db:
        with pytest.raises(ValueError, match="item 1, attribute pk"):
            await db.start(*SEEDED)
        seed()
        await db.start(*SEEDED)
        assert await db.items("tab") == SEEDS


@pytest.mark.slow
async def test_a_completion_that_cannot_succeed_keeps_the_table(directory):
    seed()
    async with directory() as db:
        await db.start_and_kill()
        seed([{"pk": {"S": "k00"}}, {"pk": {"S": "new"}, "n": {"N": "x"}}])
        with pytest.raises(ValueError, match="item 2, attribute n"):
            await db.start(*SEEDED)
        seed([{"pk": {"S": pk}, "g": {"S": pk}} for pk in SEEDS], KeySchema=keys("g"))
        assert "is incomplete" in await db.start(*SEEDED)
        assert len(await db.items("tab")) == 25


@pytest.mark.slow
async def test_stacks_come_move_and_go_and_each_keeps_its_table(directory):
    write("infra/orders.json", unnamed("customer"))
    async with directory(update_tables=True) as db:
        await db.start("infra")
        write("infra/carts.json", unnamed("customer", "day"))
        await db.start("infra")
        expected = {"Tab": ["by-customer"], "carts-Tab": ["by-customer", "by-day"]}
        assert await db.indexes() == expected
        shutil.move("infra", "stacks")
        assert "now belongs to Tab in stacks/orders.json" in await db.start("stacks")
        assert await db.indexes() == expected
        await trio.Path("stacks/orders.json").unlink()
        write("stacks/bills.json", unnamed("due"))
        assert "table Tab in us-east-1 is no longer declared" in await db.start("stacks")
        assert await db.indexes() == expected | {"bills-Tab": ["by-due"]}
        await db.DeleteTable(TableName="Tab")
        assert "no longer" not in await db.start("stacks")
        assert "Tab" not in await db.indexes()


@pytest.mark.slow
async def test_a_new_nested_stack_gets_a_new_table(directory):
    def nesting(*names):
        kind = "AWS::CloudFormation::Stack"
        return {
            "Resources": {
                each: {"Type": kind, "Properties": {"TemplateURL": f"{each}.json"}} for each in names
            }
        }

    write("Old.json", unnamed("old"))
    write("New.json", unnamed("new"))
    async with directory(update_tables=True) as db:
        for names in ["Old"], ["New", "Old"], ["Old", "New"]:
            write("root.json", nesting(*names))
            await db.start("root.json")
        assert await db.indexes() == {"Tab": ["by-old"], "New-Tab": ["by-new"]}


@pytest.mark.slow
async def test_a_built_template_has_the_table_of_its_source(directory):
    async with directory() as db:
        for file in "template.json", ".aws-sam/build/template.json", "template.json":
            write(file, unnamed("day"))
            await db.start(file)
        assert await db.indexes() == {"Tab": ["by-day"]}


@pytest.mark.slow
async def test_an_explicit_name_does_not_take_the_table_of_another_stack(directory):
    write("old.json", unnamed("old"))
    write("new.json", template(TableName="Tab"))
    async with directory(update_tables=True) as db:
        await db.start("old.json")
        with pytest.raises(ValueError, match=r"the stored table Tab belongs to old\.json"):
            await db.start("new.json", "old.json")
        assert "it belongs to Tab in old.json" in await db.start("new.json")
        assert await db.indexes() == {"Tab": ["by-old"]}


@pytest.mark.slow
async def test_a_table_of_an_earlier_release_is_not_taken_over(directory):
    write("old.json", unnamed("old"))
    write("new.json", unnamed("new"))
    async with directory(update_tables=True) as db:
        await db.start("old.json")
        (DATA / FILE_NAME).unlink()
        with pytest.raises(ValueError, match=r"start once without new\.json"):
            await db.start("new.json", "old.json")
        await db.start("old.json")
        await db.start("new.json", "old.json")
        assert await db.indexes() == {"Tab": ["by-old"], "new-Tab": ["by-new"]}


@pytest.mark.parametrize("text", ["", "[]", '{"version": 2}', '{"version": 1, "regions": [1], "tables": []}'])
def test_a_damaged_record_is_named(tmp_path, text):
    (tmp_path / FILE_NAME).write_text(text)
    with pytest.raises(ValueError, match=f"{FILE_NAME} is damaged"):
        ProjectFile.read(tmp_path)


async def test_seeds_are_synced_before_their_load_is_recorded(autojump_clock, directory, monkeypatch):
    seed()
    async with directory(nodes=1, durability=Durability.OS) as db:
        commit, write_file = db.cluster.nodes[0].commit, ProjectFile.write
        syncs = []  # after each batch of seeds, and before each later write of the file

        def note_batch(operation):
            if operation == "BatchWriteItem":
                syncs[:] = [commit.statistics().syncs]

        def note_write(file):
            syncs.append(commit.statistics().syncs)
            write_file(file)

        monkeypatch.setattr(ProjectFile, "write", note_write)
        await db.start(*SEEDED, killed_after=note_batch)
        assert syncs[1] > syncs[0]


@pytest.mark.slow
async def test_a_table_without_the_index_of_a_later_template_returns_to_the_earlier_one(directory):
    write("first.json", template(**gsis(index("by-day", "day"))))
    write("second.json", template(**gsis(index("by-day", "day"), index("by-due", "due"))))
    async with directory(update_tables=True) as db:
        await db.start("second.json")
        assert "is not changed, because it belongs to second.json" in await db.start("first.json")
        await db.UpdateTable(
            TableName="tab", GlobalSecondaryIndexUpdates=[{"Delete": {"IndexName": "by-due"}}]
        )
        while await db.indexes() != {"tab": ["by-day"]}:
            await db.cluster.clock.sleep_until(db.cluster.clock.monotonic() + 0.02)
        assert "now belongs to first.json" in await db.start("first.json")
