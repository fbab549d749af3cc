"""The control API shows backups, the progress of copies, the size of histories, and tables as they were."""

import json
from urllib.parse import urlencode

import pytest
import trio

from dynamodb.support.backing_up import ARN, Db, database
from gateway.http.raw_client import running
from gateway.http.test_control import HERE, raw
from supervisor.splits import HeldRequests, begin_split, names, splits_end
from trinamo.gateway.caller import Caller
from trinamo.gateway.control_router import ControlPolicy
from trinamo.partition.messages.history import Fill
from trinamo.server.config import Config
from trinamo.server.control.past_items import NEAR_MAX
from trinamo.server.service.control_api import routes_of


async def get(db, route, policy=ControlPolicy(), **query):
    async with running(control=routes_of(db.cluster), policy=policy) as site:
        response = await site.connect().ask(raw("GET", f"/_trinamo/{route}?{urlencode(query)}", HERE))
    return response.body.decode() if route == "metrics" else response.json


async def moment(db):
    await db.advance(1)
    now = db.now
    await db.advance(1)
    return now


def pairs(page):
    def g(item):
        return item and item["g"]["S"]

    return {
        (each["then"] or each["now"])["pk"]["S"]: (g(each["then"]), g(each["now"])) for each in page["items"]
    }


async def test_backups_and_the_progress_of_copies_are_shown(autojump_clock, monkeypatch):
    async with database() as db:
        await db.create()
        await db.put(*names(130))
        first = await db.back_up()
        await db.described(first)
        held = HeldRequests(monkeypatch, Fill, lambda _, request: len(request.rows) < 100)
        await db.restore(first)
        second = await db.back_up()
        await trio.sleep(1)
        shown = await get(db, "backups")
        assert [(each["arn"], each["status"], each["items"]) for each in shown["backups"]] == [
            (first, "AVAILABLE", 130),
            (second, "CREATING", 0),
        ]
        progress = {"items": 100, "source_items": 130}
        assert sorted(shown["copies"], key=lambda each: each["kind"]) == [
            {"kind": "backup", "arn": second, "source": f"{ARN}tab", **progress},
            {"kind": "restore", "arn": f"{ARN}copy", "source": first, **progress},
        ]
        held.release()
        await trio.sleep(1)
        assert (await get(db, "backups"))["copies"] == []


@pytest.mark.slow
async def test_a_table_is_shown_as_it_was_beside_its_present_items(autojump_clock):
    async with database(partitions=2) as db:
        await db.create()
        pks = names(250)
        await db.put(*pks)
        await db.recover()
        then = await moment(db)
        await db.put(pks[0], "added", g="new")
        await begin_split(db.cluster, pks[200])
        await splits_end(db.cluster)
        await db.DeleteItem(TableName="tab", Key={"pk": {"S": pks[-1]}})
        changed = {pks[0]: ("old", "new"), "added": (None, "new"), pks[-1]: ("old", None)}
        page = await get(db, "past", table="tab", at=then, changed="true")
        assert (pairs(page), page["next"]) == (changed, None)
        found, page = [], {"next": ""}
        while page["next"] is not None:
            page = await get(db, "past", table=f"{ARN}tab", at=then, after=page["next"])
            found += pairs(page).items()
        assert sorted(found) == sorted((dict.fromkeys(pks, ("old", "old")) | changed).items())


async def test_changes_are_found_without_reading_the_other_items(autojump_clock, monkeypatch):
    monkeypatch.setattr("trinamo.server.control.past_items.SLICES_MAX", 1)
    async with database() as db:
        await db.create()
        *others, last = names(120)
        await db.put(*others)
        await db.recover()
        await db.put(others[0], g="earlier")
        then = await moment(db)
        await db.put(last)
        assert pairs(await get(db, "past", table="tab", at=then, changed="true")) == {last: (None, "old")}


@pytest.mark.slow
@pytest.mark.parametrize("mode", ["settled", "realistic"])
async def test_the_times_of_changes_lead_to_each_version_of_an_item(autojump_clock, mode):
    async with database(partitions=2, mode=mode) as db:
        await db.create()
        await db.recover()
        for g in "xyz":
            await db.advance(100)
            await db.put("a", "b", "c", g=g)
        await db.advance(100)
        await db.put("other")
        await db.advance(1)
        key = json.dumps({"pk": {"S": "a"}})
        times = (await get(db, "changes", table="tab", key=key))["changes"]
        versions = [pairs(await get(db, "past", table="tab", key=key, at=time - 0.001)) for time in times]
        assert versions == [{"a": (g, "z")} for g in (None, "x", "y")]
        of_table = (await get(db, "changes", table="tab"))["changes"]
        assert sorted({round((time - times[0]) / 100) for time in of_table}) == [0, 1, 2, 3]
        assert len((await get(db, "changes", table="tab", since=db.now - 50))["changes"]) == 1


@pytest.mark.slow
async def test_every_change_is_reached_in_a_long_window_and_a_burst_changes_no_item_twice(autojump_clock):
    async with database(partitions=2) as db:
        await db.create()
        await db.recover()
        await db.advance(86_400)
        for number in range(NEAR_MAX + 20):
            await db.advance(0.01)
            await db.put("a", g=str(number))
        for pk in "bc":
            await db.advance(0.01)
            await db.put(pk)
        await db.advance(1)
        shown = await get(db, "changes", table="tab")
        assert (shown["burst"], shown["last"]) == (shown["changes"][-3], shown["changes"][-1])
        for query, count in ({}, NEAR_MAX + 22), ({"key": json.dumps({"pk": {"S": "a"}})}, NEAR_MAX + 20):
            last = (await get(db, "changes", table="tab", **query))["changes"]
            assert len(last) < count
            assert len((await get(db, "changes", table="tab", at=last[1], **query))["changes"]) == count


async def test_a_wrong_question_about_the_past_gets_one_line(autojump_clock):
    async with database() as db:
        await db.create()
        assert "does not have point-in-time recovery enabled" in (await get(db, "past", table="tab"))["error"]
        await db.recover()
        for query, text in (
            ({"table": "none"}, "Table not found: none"),
            ({"at": db.now + 60}, "the table can be read at times from"),
            ({"at": "nan"}, "at must be seconds since 1970, not 'nan'"),
            ({"key": "[1"}, "the key must be in DynamoDB JSON"),
            ({"key": '{"id": {"S": "a"}}'}, "does not match the schema"),
            ({"key": '{"pk": {"N": "abc"}}'}, "cannot be converted"),
            ({"after": "x"}, 'after must be the value of "next" in an earlier response'),
            ({"limit": 1}, "past takes ?table=orders"),
        ):
            assert text in (await get(db, "past", **{"table": "tab"} | query))["error"]


async def test_with_auth_an_account_sees_only_its_own_backups_and_past(autojump_clock):
    signed = ControlPolicy(authenticate=lambda _: Caller("1" * 12, "us-east-1"))
    async with database() as db:
        other = Db(db.cluster, "1" * 12)
        for each in (db, other):
            await each.create()
            await each.recover()
            last = await each.back_up()
        await db.put("secret")
        assert [each["arn"] for each in (await get(db, "backups", signed, account="0" * 12))["backups"]] == [
            last
        ]
        assert (await get(db, "past", signed, table="tab", account="0" * 12))["items"] == []
        for route in ("past", "changes"):
            assert await get(db, route, signed, table=f"{ARN}tab") == {
                "error": "the table belongs to another account"
            }


@pytest.mark.slow
async def test_the_size_of_histories_is_in_the_status_and_the_metrics(autojump_clock):
    async with database(nodes=3, history_bytes=3_000_000) as db:
        await db.create()
        await db.recover()
        for g in "xy":
            await db.put("a", g=g * 1000)
        await trio.sleep(1)
        status = await get(db, "cluster")
        size = status["tables"][0]["history_bytes"]
        assert 1000 < size < 1500
        assert [(each["history_bytes"], each["history_bytes_max"]) for each in status["nodes"]] == [
            (size, 1_000_000)
        ] * 3
        assert f'trinamo_node_history_bytes{{node="n2"}} {size}.0' in await get(db, "metrics")


def test_histories_may_be_larger_on_a_disk(tmp_path):
    assert (Config().history_bytes, Config(data=tmp_path).history_bytes) == (256 << 20, 8 << 30)
    with pytest.raises(ValueError, match="--history-bytes must be at least 1, not 0"):
        Config(history_bytes=0)
