"""The checkpoints of test runs: what a return restores, what a reset ends, and what both leave alone."""

import gc
from collections import Counter
from functools import partial

import pytest
import trio

from cluster.interleaving import send_by_call
from dynamodb.support.backing_up import DAY_S, database, units
from permissions.requests import allow, policy
from server.runs import STREAM, Run, User, in_sandbox, item, running, table
from server.test_processes import processes
from server.test_sandboxes import INITIAL, NAMESPACES, code_of
from trinamo.gateway.control_errors import BadControlRequest
from trinamo.gateway.control_routes import Signer
from trinamo.model.tables.specs import table_address
from trinamo.raft import Entry
from trinamo.server.checkpoints import contents, sets
from trinamo.server.checkpoints.reverts import revert
from trinamo.server.service import runs
from trinamo.server.service.control_api import routes_of
from trinamo.server.service.runs import Runs
from trinamo.triggers import mapping_of

ONE, OTHER = "111111111111", "222222222222"
RECOVERY = {"TableName": "tab", "PointInTimeRecoverySpecification": {"PointInTimeRecoveryEnabled": True}}


async def prepared(user, run, **more):
    await user.create(**more)
    await user.write(a="x", b="x")
    return await run.take()


def transact(user, pk, token="mine"):
    put = {"Put": {"TableName": "tab", "Item": item(pk, "test")}}
    return user.TransactWriteItems(TransactItems=[put], ClientRequestToken=token)


@pytest.mark.parametrize("settings", NAMESPACES, ids=str)
async def test_a_return_reverts_writes_and_replaces_only_redefined_tables(autojump_clock, settings):
    async with running(**settings) as (user, run):
        await user.create("other")
        await user.create("deleted")
        await prepared(user, run)
        before, id_ = await user.tables(), await user.described("TableId")
        await user.write(a="test", b=None, c="test")
        await user.UpdateTable(TableName="other", DeletionProtectionEnabled=True)
        await user.DeleteTable(TableName="deleted")
        await user.create("added")
        await run.back()
        assert (await user.tables(), await user.described("TableId")) == (before, id_)
        assert not await user.described("DeletionProtectionEnabled", "other")


@pytest.mark.slow
@pytest.mark.parametrize("owns_cluster", [False, True])
async def test_a_run_returns_to_any_of_its_checkpoints(autojump_clock, owns_cluster):
    async with running(shared=True) as (user, run):
        first = await prepared(user, run)
        await user.write(a="second")
        second = await run.take()
        for number, value in (first, "x"), (second, "second"), (0, None), (second, "second"), (first, "x"):
            await run.back(number, owns_cluster=owns_cluster)
            assert await user.tables() == ({"tab": {"a": value, "b": "x"}} if value else {})


@pytest.mark.slow
@pytest.mark.parametrize("in_a_sandbox", [False, True])
async def test_a_transaction_in_doubt_does_not_reach_the_next_test(autojump_clock, in_a_sandbox):
    async with running(nodes=3) as (user, run):
        if in_a_sandbox:
            user, run = await in_sandbox(user, run)
        await user.create("other")
        await prepared(user, run)
        puts = [{"Put": {"TableName": name, "Item": item("a", "test")}} for name in ("tab", "other")]
        node = user.cluster.nodes[0]
        usual = node.router.call

        async def without_commits(route, request, *more, **named):
            if type(request).__name__ == "FinishTransaction":
                cut_off.cancel()
                await trio.sleep_forever()
            return await usual(route, request, *more, **named)

        with pytest.MonkeyPatch.context() as patch, trio.CancelScope() as cut_off:
            patch.setattr(node.router, "call", without_commits)
            send_by_call(patch)
            await user.TransactWriteItems(TransactItems=puts)
        assert cut_off.cancel_called
        await run.back()
        await trio.sleep(30)  # the supervisor finishes a transaction whose coordinator is silent
        assert await user.tables() == {"tab": {"a": "x", "b": "x"}, "other": {}}


@pytest.mark.slow
@pytest.mark.parametrize("settings", NAMESPACES[:2], ids=str)
async def test_idempotency_tokens_are_free_after_a_reset(autojump_clock, settings):
    async with running(**settings) as (user, run):
        await prepared(user, run)
        for pk in "ccd":
            await transact(user, pk)
            assert (await user.items())[pk] == "test"
            assert await code_of(transact(user, "z")) == "IdempotentParameterMismatchException"
            await run.back()


@pytest.mark.slow
async def test_a_reset_ends_usage_triggers_keys_and_exports(autojump_clock, tmp_path):
    async def function(_): ...

    (tmp_path / "bucket").mkdir()
    async with running(s3=tmp_path) as (user, run):
        await prepared(user, run)
        await user.UpdateContinuousBackups(**RECOVERY)
        await user.ExportTableToPointInTime(TableArn=await user.described("TableArn"), S3Bucket="bucket")
        await trio.sleep(5)
        user.cluster.triggers.add("tab", function, mapping_of())
        key = (await user.control("POST", "credentials", policy=policy(allow("*", "*"))))["AccessKeyId"]
        await run.back(owns_cluster=True)
        assert (await user.control("GET", "usage"))["totals"]["write_units"] == 0
        assert user.cluster.triggers.show() == (await user.ListExports())["ExportSummaries"] == []
        assert await user.at(key).items() == {"a": "x", "b": "x"}
        await run.back(owns_cluster=True, keep_keys=False)
        assert await code_of(user.at(key).items()) == "UnrecognizedClientException"


@pytest.mark.slow
async def test_stale_reads_show_nothing_of_the_last_test(autojump_clock):
    async with running() as (user, run):
        await prepared(user, run)
        await user.control("POST", "faults", verb="stale_reads", lag_ms=60_000)
        await user.write(a="test")
        await trio.sleep(61)
        await run.back(reset=False)
        assert "test" not in (await user.items()).values()


@pytest.mark.slow
async def test_a_reset_leaves_other_accounts_and_sandboxes_alone(autojump_clock):
    async with running() as (user, run):
        others = user.at(OTHER), (await in_sandbox(user, run))[0]
        await run.send("accounts", key=ONE)
        await run.send("accounts", key=others[1].key)
        for each in user, user.at(ONE), *others:
            await each.create()
            await each.write(a="x")
            await transact(each, "b")
        for signer in None, *map(Signer, (ONE, OTHER, others[1].id)):
            await run.perform("POST", "faults", {"verb": "throttle", "operation": "DeleteItem"}, signer)
        await user.cluster.wall_clock.advance(60)
        await run.back(0)
        assert await user.tables() == await user.at(ONE).tables() == {}
        assert user.cluster.wall_clock.offset_s == 0
        assert [each.get("account") for each in user.cluster.faults.show()] == [OTHER, others[1].id]
        for each in others:
            assert await each.tables() == {"tab": {"a": "x", "b": "test"}}
            assert await code_of(transact(each, "z")) == "IdempotentParameterMismatchException"


@pytest.mark.slow
async def test_the_next_test_sees_no_time_of_an_advanced_clock(autojump_clock, frozen_wall_clock):
    async with running() as (user, run):
        await user.create("spare", **STREAM)
        await user.UpdateContinuousBackups(**RECOVERY | {"TableName": "spare"})
        await run.back(0)
        await prepared(user, run, **STREAM)
        other, now = user.at(OTHER), user.cluster.wall_clock.now()
        await other.create(**STREAM)
        await user.cluster.wall_clock.advance(DAY_S / 2)
        await user.create("added", **STREAM)
        await user.write("added", a="test")
        await run.back(reset=False)
        await other.write(a="later")
        await run.back()
        await other.write(a="earlier")
        await user.create("added", **STREAM)
        for name in "tab", "added":
            await user.UpdateContinuousBackups(**RECOVERY | {"TableName": name})
            await user.write(name, c="test")
            stream = {"StreamArn": await user.described("LatestStreamArn", name)}
            [shard] = (await user.DescribeStream(**stream))["StreamDescription"]["Shards"]
            start = await user.GetShardIterator(
                **stream, ShardId=shard["ShardId"], ShardIteratorType="TRIM_HORIZON"
            )
            for record in (await user.GetRecords(**start))["Records"]:
                assert record["dynamodb"]["ApproximateCreationDateTime"] < now + 60
        assert await other.items() == {"a": "earlier"}


async def test_every_test_has_the_full_capacity(autojump_clock):
    async with running(throttling=True) as (user, run):
        await user.create(BillingMode="PROVISIONED", ProvisionedThroughput=units(1, 1), **STREAM)
        await user.write(a="x" * 100_000)
        await run.take()
        for _ in range(2):
            await run.back()
            await user.write(b="x" * 100_000)
            assert await code_of(user.write(b="x")) == "ProvisionedThroughputExceededException"


@pytest.mark.slow
async def test_no_replica_shows_the_last_test_in_realistic_mode(autojump_clock):
    async with running(mode="realistic", nodes=3) as (user, run):
        await user.create()
        await trio.sleep(3)
        await run.take()
        for _ in range(5):
            await user.write(a="test")
            await run.back()
            assert [await user.items() for _ in range(6)] == [{}] * 6


async def test_the_history_of_a_table_has_nothing_of_the_last_test(autojump_clock):
    async with running() as (user, run):
        await prepared(user, run)
        await user.UpdateContinuousBackups(**RECOVERY)
        await run.take()
        id_ = await user.described("TableId")
        await user.write(a="test")
        await run.back()
        assert await user.described("TableId") == id_
        restore = {"SourceTableName": "tab", "TargetTableName": "copy", "UseLatestRestorableTime": True}
        await user.RestoreTableToPointInTime(**restore)
        assert await user.items("copy") == {"a": "x", "b": "x"}


@pytest.mark.slow
async def test_a_confined_signer_reaches_only_its_own_run_and_account(autojump_clock):
    async with database() as db:
        routes, user = routes_of(db.cluster), User(db.cluster)

        def signed(account):
            return partial(routes.perform, signer=Signer(account))

        victims = await Run.begin(signed(OTHER)), await Run.begin(routes.perform, key=OTHER)
        for _ in range(runs.RUNS_MAX + 1):
            run = await Run.begin(signed(ONE), key=OTHER)
        await run.send("accounts", key=OTHER)
        for account in ONE, OTHER:
            await user.at(account).create()
        await user.control("POST", "faults", verb="throttle", operation="DeleteItem")
        await db.advance(60)
        await run.back(0, owns_cluster=True, keep_keys=False)
        assert (await user.at(ONE).tables(), await user.at(OTHER).tables()) == ({}, {"tab": {}})
        assert (len(db.cluster.faults.active), db.cluster.wall_clock.offset_s) == (1, 60)
        assert [each["accounts"] for each in (await run.perform("GET", "cluster", {}))["runs"]][-1] == [ONE]
        assert OTHER not in str(await run.perform("GET", "cluster", {}))
        for victim in victims:
            with pytest.raises(BadControlRequest, match="no test run"):
                await Run(run.perform, victim.id).back(0)
            await victim.back(0)


async def test_the_status_of_the_cluster_lists_the_runs(autojump_clock):
    async with running() as (user, run):
        await prepared(user, run)
        shown = {"id": run.id, "accounts": ["0" * 12], "checkpoints": 2}
        assert (await run.perform("GET", "cluster", {}))["runs"] == [shown]
        await run.perform("DELETE", f"runs/{run.id}", {})
        assert (await run.perform("GET", "cluster", {}))["runs"] == []


async def test_a_run_ends_with_its_sandbox(autojump_clock):
    async with running() as outside:
        user, run = await in_sandbox(*outside)
        await prepared(user, run)
        await user.delete()
        with pytest.raises(BadControlRequest, match="no test run"):
            await run.back(reset=False)


@pytest.mark.slow
async def test_an_account_may_be_added_during_a_return(autojump_clock):
    async with running() as (user, run):
        await prepared(user, run)
        await user.DeleteTable(TableName="tab")
        async with trio.open_nursery() as nursery:
            nursery.start_soon(run.back)
            for number in range(1, 20):
                await run.send("accounts", key=f"{number:012}")
        assert await user.items() == {"a": "x", "b": "x"}


@pytest.mark.slow
@pytest.mark.parametrize("pk", "ac")
async def test_a_write_during_a_revert_is_undone_too(autojump_clock, monkeypatch, pk):
    async def overlapped(*arguments):
        is_done = await revert(*arguments)
        await user.write(**{pk: "late"})
        return is_done

    async with running() as (user, run):
        await prepared(user, run)
        await user.write(a="test")
        monkeypatch.setattr(contents, "revert", overlapped)
        await run.back()
        assert await user.items() == {"a": "x", "b": "x"}


@pytest.mark.slow
async def test_a_return_that_has_failed_can_be_repeated(autojump_clock):
    async with running(nodes=3) as (user, run):
        await prepared(user, run)
        await user.write(a="test")
        for node in "n2", "n3":
            await user.cluster.faults.crash(node)
        with pytest.raises(BadControlRequest, match="not available"):
            await run.back()
        for node in "n2", "n3":
            await user.cluster.faults.restart(node)
        await trio.sleep(5)
        await run.back()
        assert await user.items() == {"a": "x", "b": "x"}


async def test_another_cluster_continues_a_run(autojump_clock):
    async with database(shared=True, seed=1) as db:
        earlier = Runs(db.cluster)
        run = await Run.begin(routes_of(db.cluster, earlier).perform)
        first = await prepared(User(db.cluster), run, **STREAM)
    async with database(shared=True, seed=1) as db:
        user, later = User(db.cluster), Runs(db.cluster)
        later.adopt(earlier)
        run.perform = routes_of(db.cluster, later).perform
        await user.create(**STREAM)  # the same seed gives it the same ID
        await user.write(a="other", b="other")
        await run.back(first, reset=False)
        assert await user.records() == [("a", None, "x"), ("b", None, "x")]


@pytest.mark.slow
async def test_a_run_works_through_any_process_while_nodes_crash():
    async with processes() as (one, two, three):
        run, user = await Run.begin(two.router.perform), User(three.cluster)
        await user.write(a="x")
        await run.take()
        run.perform = three.router.perform
        for step, pk in (None, "b"), ("crash", "c"), ("restart", "d"), (None, "e"):
            await transact(user, pk)
            if step:
                await three.change("faults", verb=step, node="n2")
            await run.back()
            assert await user.items(ConsistentRead=True) == {"a": "x"}
        for each in one, two, three:
            each.cluster.sandboxes.initial_tables = INITIAL
        box, run = await in_sandbox(User(one.cluster), run, *INITIAL)
        await box.put("test")
        await run.back(0, reset=False)
        assert await User(three.cluster, box.key).notes() == ["initial"]


async def test_bad_requests_are_rejected_and_change_nothing(autojump_clock):
    async with running() as (user, run):
        kept = await prepared(user, run)
        for step, body, reason in [
            ("return", {}, "checkpoint must be an integer"),
            ("return", {"checkpoint": True}, "checkpoint must be an integer"),
            ("return", {"checkpoint": -1}, "there is no checkpoint -1"),
            ("return", {"checkpoint": 0, "reset": 1}, "reset must be true or false"),
            ("return", {"checkpoint": 0, "rest": True}, "not 'rest'"),
            ("return", {"checkpoint": 0, "reset": True, "outcome": "fine"}, "outcome must be"),
            ("return", {"checkpoint": 0, "remove": [[]]}, "remove must be"),
            ("checkpoints", {"after": 0, "needed": [1]}, "needed must be"),
            ("checkpoints", {"after": 0, "changes_of": 9}, "there is no checkpoint 9"),
            ("accounts", {"key": 1}, "key must be a string"),
        ]:
            with pytest.raises(BadControlRequest, match=reason):
                await run.send(step, **{"remove": [kept]} | body)
        assert await user.items() == {"a": "x", "b": "x"}
        await run.back(kept)


async def test_checkpoints_accounts_and_runs_are_bounded(autojump_clock, monkeypatch):
    monkeypatch.setattr(sets, "CHECKPOINTS_MAX", 2)
    monkeypatch.setattr(sets, "ACCOUNTS_MAX", 1)
    monkeypatch.setattr(runs, "RUNS_MAX", 2)
    async with running() as (_, run):
        first = await run.take()
        with pytest.raises(BadControlRequest, match="already has 2 checkpoints"):
            await run.take()
        await run.send("checkpoints", after=0, remove=[first])
        with pytest.raises(BadControlRequest, match="at most 1 accounts"):
            await run.send("accounts", key=ONE)
        idle = await Run.begin(run.perform)
        await run.back(0)
        await Run.begin(run.perform)
        await run.back(0)
        with pytest.raises(BadControlRequest, match="later runs have replaced it"):
            await idle.back(0)


@pytest.mark.slow
@pytest.mark.parametrize("count", [15, pytest.param(2_000, marks=pytest.mark.soak)])
async def test_the_objects_of_the_server_do_not_grow_with_the_number_of_returns(autojump_clock, count):
    async def objects_after(tests):
        for number in range(tests):
            await user.write(**{f"k{number}": "test"})
            await user.write("streamed", a="test")
            await run.back(base, remove=[await run.take()])
        await trio.sleep(5)
        table_address.cache_clear()
        gc.collect()
        kinds = Counter(map(type, gc.get_objects()))
        del kinds[Entry]  # logs are cut at a higher bound
        return sum(count for kind, count in kinds.items() if str(kind.__module__).startswith("trinamo."))

    async with running() as (user, run):
        await user.CreateTable(**table("streamed", **STREAM))
        base = await prepared(user, run)
        early = await objects_after(3)
        assert await objects_after(count) - early < 15
