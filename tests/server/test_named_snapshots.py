"""Named snapshots beside the other features of a server."""

from contextlib import asynccontextmanager

import pytest
import trio

from dynamodb.support.backing_up import database
from server.runs import STREAM, User, item
from trinamo.gateway.control_errors import BadControlRequest
from trinamo.gateway.control_routes import Signer
from trinamo.server.control.named_snapshots import NAMED_MAX
from trinamo.server.service.control_api import routes_of
from trinamo.server.triggers.triggers import TriggerSpec, with_unique_names
from trinamo.triggers import mapping_of
from trinamo.world import disk_space
from trinamo.world.spool import MEMORY_MAX

pytestmark = pytest.mark.slow

ANN, BOB = "111111111111", "222222222222"


@asynccontextmanager
async def started(data, **settings):
    async with database(data=data, **settings) as db:
        yield User(db.cluster), routes_of(db.cluster).perform


async def names(perform, signer=None):
    return [each["name"] for each in (await perform("GET", "snapshot", {}, signer))["snapshots"]]


@pytest.mark.parametrize("position", ["LATEST", "TRIM_HORIZON"])
async def test_a_trigger_that_is_newer_than_the_snapshot_gets_each_record_once(
    autojump_clock, tmp_path, position
):
    taken, failing = [], set()

    async def function(event):
        keys = [each["dynamodb"]["Keys"]["pk"]["S"] for each in event["Records"]]
        assert failing.isdisjoint(keys)
        taken.extend(keys)

    triggers = tuple(
        with_unique_names([TriggerSpec("tab", function, mapping_of(starting_position=position))])
    )
    async with started(tmp_path) as (user, perform):
        await user.create(**STREAM)
        await user.write(old="1")
        await perform("POST", "snapshot", {"name": "before"})
    async with started(tmp_path, triggers=triggers) as (user, perform):
        await user.cluster.triggers.catch_up()
        await user.write(undone="1")
        await user.cluster.triggers.catch_up()
        taken.clear()
        await perform("POST", "restore", {"id": "before"})
        await user.write(done="1")
        await user.cluster.triggers.catch_up()
        failing.add("pending")
        await user.write(pending="1")
        await trio.sleep(5)
    failing.clear()
    async with started(tmp_path, triggers=triggers) as (user, perform):
        await user.cluster.triggers.catch_up()
        assert taken == ["done", "pending"]
        await perform("POST", "restore", {"id": "before"})
        failing.add("first")
        await user.write(first="1")
    failing.clear()
    async with started(tmp_path, triggers=triggers) as (user, perform):
        await user.cluster.triggers.catch_up()
        assert taken == ["done", "pending", "first"]


async def test_the_clock_stays_so_ttl_deletes_what_has_expired_since(autojump_clock, tmp_path):
    async with started(tmp_path) as (user, perform):
        await user.create()
        await user.UpdateTimeToLive(
            TableName="tab", TimeToLiveSpecification={"Enabled": True, "AttributeName": "t"}
        )
        await user.write(lasting="1")
        expiry = {"t": {"N": str(int(user.cluster.wall_clock.now()) + 3600)}}
        await user.PutItem(TableName="tab", Item=item("brief", "1") | expiry)
        await perform("POST", "snapshot", {"name": "before"})
        await user.cluster.wall_clock.advance(7200)
    async with started(tmp_path) as (user, perform):
        await perform("POST", "restore", {"id": "before"})
        await trio.sleep(60)
        assert await user.items() == {"lasting": "1"}
        await perform("POST", "reset", {"snapshot": "before"})  # it sets the clock back
        await trio.sleep(60)
        assert await user.items() == {"lasting": "1", "brief": "1"}


async def test_a_snapshot_of_one_region_restores_only_that_region(autojump_clock, tmp_path):
    async with started(tmp_path) as (user, perform):
        for each in user, user.at(region="eu-west-1"):
            await each.create()
        await perform("POST", "snapshot", {"name": "europe", "region": "eu-west-1"})
    async with started(tmp_path) as (user, perform):
        for each in user, user.at(region="eu-west-1"):
            await each.write(later="1")
        await perform("POST", "restore", {"id": "europe"})
        assert [await each.items() for each in (user, user.at(region="eu-west-1"))] == [{"later": "1"}, {}]


async def test_each_account_has_its_own_names(autojump_clock, tmp_path):
    async with started(tmp_path) as (user, perform):
        await perform("POST", "snapshot", {"name": "all"})
        for account in ANN, BOB:
            await user.at(account).create()
            await perform("POST", "snapshot", {"name": "before"}, Signer(account))
            await user.at(account).write(later="1")
        assert await names(perform, Signer(ANN)) == ["before"]
        for id_ in "all", f"{BOB}/before":
            with pytest.raises(BadControlRequest, match="there is no snapshot"):
                await perform("POST", "restore", {"id": id_}, Signer(ANN))
            assert await perform("DELETE", f"snapshot/{id_.replace('/', '%2F')}", {}, Signer(ANN)) == {}
        await perform("POST", "restore", {"id": "before"}, Signer(ANN))
        assert [await user.at(each).items() for each in (ANN, BOB)] == [{}, {"later": "1"}]
        with pytest.raises(BadControlRequest, match="several accounts"):
            await perform("POST", "restore", {"id": "before"})
        await perform("POST", "restore", {"id": f"{BOB}/before"})
        assert await user.at(BOB).items() == {}
        await perform("POST", "reset", {}, Signer(ANN))
        assert sorted(await names(perform)) == ["all", "before", "before"]


async def test_a_full_disk_refuses_a_snapshot_and_a_restore_but_no_deletion(autojump_clock, tmp_path):
    large = {str(number): "x" * (MEMORY_MAX // 4) for number in range(5)}
    async with started(tmp_path) as (user, perform):
        await user.create()
        await user.write(**large)
        await perform("POST", "snapshot", {"name": "large"})
        await user.write(**dict.fromkeys(large), small="1")
        with pytest.MonkeyPatch.context() as patch:
            patch.setattr(disk_space, "free_and_kept", lambda _: (0, disk_space.SPACE_KEPT))
            with pytest.raises(
                BadControlRequest, match=r"^the snapshot failed: the disk of .* is almost full$"
            ):
                await perform("POST", "snapshot", {"name": "small"})
            with pytest.raises(BadControlRequest, match=r"^the snapshot was not restored: .* almost full$"):
                await perform("POST", "restore", {"id": "large"})
            assert await perform("DELETE", "snapshot/large") == {"removed": True}
        assert await user.items() == {"small": "1"}
        assert [path.name for path in (tmp_path / "snapshots").iterdir()] == ["LOCK"]


async def test_their_number_is_limited(autojump_clock):
    async with started(None) as (_, perform):
        for number in range(NAMED_MAX):
            await perform("POST", "snapshot", {"name": str(number)})
        with pytest.raises(BadControlRequest, match="delete one first"):
            await perform("POST", "snapshot", {"name": "more"})
        await perform("DELETE", "snapshot/0")
        await perform("POST", "snapshot", {"name": "more"})


async def test_a_sandbox_leaves_no_named_snapshot_behind(autojump_clock):
    async with started(None) as (user, perform):
        box = await user.sandbox()
        with pytest.raises(BadControlRequest, match="end with it"):
            await perform("POST", "snapshot", {"name": "before", "account": box.id})
