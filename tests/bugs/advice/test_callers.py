"""The adviser of a server, for clients that say who they are with the caller header or a sandbox."""

import pytest
import trio

from server.test_callers import send
from server.test_sandboxes import item, outside
from trinamo.bugs.advice import adviser
from trinamo.bugs.advice.text import lines_of
from trinamo.bugs.findings.model import Location
from trinamo.bugs.findings.senders import Sender
from trinamo.server.layers.callers import header_of

KEY = {"TableName": "notes", "Key": {"pk": {"S": "initial"}}}
GET = "GetItem", KEY
PUT = "PutItem", {"TableName": "notes", "Item": item("initial")}
ONE = {"ExpressionAttributeValues": {":v": {"N": "1"}}}
COUNT = "UpdateItem", KEY | ONE | {"UpdateExpression": "ADD n :v"}
BY_G = {"TableName": "notes", "IndexName": "by-g", "KeyConditionExpression": "g = :v"}
CHECK = "Query", BY_G | {"ExpressionAttributeValues": {":v": {"S": "free"}}}
CLAIM = "PutItem", {"TableName": "notes", "Item": {"pk": {"S": "new"}, "g": {"S": "free"}}}
EMPTY_PAGE = "Scan", ONE | {"TableName": "notes", "Limit": 1, "FilterExpression": "absent = :v"}
NEXT_PAGE = "Scan", EMPTY_PAGE[1] | {"ExclusiveStartKey": KEY["Key"]}
OTHER_NEXT_PAGE = "Scan", NEXT_PAGE[1] | {"FilterExpression": "absent > :v"}


def at(line, test="t", call="1", **more):
    lines = Location("src/app.ts", line, "work"), Location("app.test.ts", 7)
    return header_of(Sender(lines, test, call, **more))


async def advice_of(out, **query):
    return await out.control("GET", "advice", **query)


def places(report):
    return [(each["rule"], each["line"], each["test"]) for each in report["findings"]]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("requests", "rule", "line"),
    [
        ([GET, PUT], "read-then-write", 2),
        ([CHECK, CLAIM], "index-as-guard", 1),
        ([COUNT], "applied-twice", 1),
        ([EMPTY_PAGE], "unread-page", 1),
        ([EMPTY_PAGE, OTHER_NEXT_PAGE], "wrong-next-page", 2),
    ],
    ids=lambda each: each if isinstance(each, str) else "",
)
async def test_a_finding_names_what_is_known_unless_it_is_accepted_or_of_test_code(
    autojump_clock, requests, rule, line
):
    async with outside(nodes=1) as out:
        box = await out.sandbox(name="box")

        async def found(header):
            for number, request in enumerate(requests, 1):
                await send(box, *request, header(number))
            return places(await box.do("reset"))

        assert await found(at) == [(rule, f"src/app.ts:{line}", "t")]
        assert await found(lambda _: None) == [(rule, None, "box")]
        assert await found(lambda number: at(number, is_test_code=True)) == []
        assert await found(lambda number: at(number, accepted={rule})) == []


@pytest.mark.slow
async def test_each_caller_of_a_shared_helper_has_its_own_evidence(autojump_clock):
    def through_helper(caller, test):
        lines = (
            Location("src/store.ts", 3, "save"),
            Location("src/app.ts", caller),
            Location("app.test.ts", len(test)),
        )
        return header_of(Sender(lines, test, "1"))

    async with outside(nodes=1) as out:
        await out.control("POST", "advice")
        for caller, test, key in (10, "a", "invoice"), (20, "bb", "voucher"), (10, "ccc", "receipt"):
            box = await out.sandbox()
            await send(
                box, "UpdateItem", COUNT[1] | {"Key": {"pk": {"S": key}}}, through_helper(caller, test)
            )
        found = (await advice_of(out))["findings"]
    assert [
        (each["evidence"].split("'")[1], [source["test"] for source in each["sources"]]) for each in found
    ] == [("invoice", ["a", "ccc"]), ("voucher", ["bb"])]


async def test_requests_of_different_calls_or_far_apart_are_not_paired(autojump_clock):
    async with outside(nodes=1) as out:
        box = await out.sandbox()
        for number, request in enumerate([GET, PUT, CHECK, CLAIM]):
            await send(box, *request, at(1, call=str(number)))
        await send(box, *COUNT, at(1, accepted={"lost_answer"}))
        assert places(await box.do("reset")) == []
        for request in CHECK, GET, CLAIM:
            await send(box, *request)
        assert places(await box.do("reset")) == []


@pytest.mark.slow
@pytest.mark.parametrize(("pk", "rules"), [("USER#7", ["index-as-guard"]), ("USER#Free", [])])
async def test_a_new_key_guards_a_checked_value_only_if_it_contains_the_value(autojump_clock, pk, rules):
    put = {"Item": {"pk": {"S": pk}, "g": {"S": "free"}}, "ConditionExpression": "attribute_not_exists(pk)"}
    async with outside(nodes=1) as out:
        box = await out.sandbox()
        await send(box, *CHECK, at(1))
        await send(box, "PutItem", CLAIM[1] | put, at(2))
        assert [each["rule"] for each in (await box.delete())["findings"]] == rules


async def test_an_optimistic_loop_that_repeats_its_change_after_a_lost_response_is_found(autojump_clock):
    def save(version):
        condition = {"ConditionExpression": "attribute_not_exists(n) OR n < :v"}
        values = {"ExpressionAttributeValues": {":v": {"N": str(version)}}}
        return "UpdateItem", KEY | condition | values | {"UpdateExpression": "SET n = :v"}

    async with outside(nodes=1) as out:
        box = await out.sandbox()
        await out.control("POST", "faults", verb="fail_after", sandbox=box.id, count=1)
        for request in save(1), GET, save(2):
            await send(box, *request, at(1))
        assert places(await box.delete()) == [("applied-twice", "src/app.ts:1", "t")]


@pytest.mark.slow
@pytest.mark.parametrize("has_sandboxes", [True, False])
async def test_twenty_tests_at_once_are_judged_apart_and_share_their_findings(autojump_clock, has_sandboxes):
    async def run(number):
        client = await out.sandbox(advice=False) if has_sandboxes else out
        requests = (
            [GET, PUT, EMPTY_PAGE] if number < 3 else [EMPTY_PAGE, NEXT_PAGE, PUT if number % 2 else GET]
        )
        for line, request in enumerate(requests, 1):
            await trio.sleep_until(begin + line + number / 100)  # so the tests take turns
            await send(client, *request, at(line, test=f"t{number}"))
        if has_sandboxes:
            await client.delete()

    async with outside(nodes=1) as out:
        await out.control("POST", "advice")
        begin = trio.current_time()
        async with trio.open_nursery() as nursery:
            for number in range(20):
                nursery.start_soon(run, number)
        advice = await advice_of(out) if has_sandboxes else await advice_of(out, final="1")
    assert [
        (each["rule"], each["line"], [source["test"] for source in each["sources"]])
        for each in advice["findings"]
    ] == [
        ("unread-page", "src/app.ts:3", ["t0", "t1", "t2"]),
        ("read-then-write", "src/app.ts:2", ["t0", "t1", "t2"]),
    ]
    text = "\n".join(lines_of(advice))
    assert "called from app.test.ts:7" in text
    assert (text.count(": advice: "), text.count(" t2\n")) == (2, 2), text


@pytest.mark.slow
async def test_the_adviser_remembers_a_bounded_number_of_tests(autojump_clock):
    async with outside(nodes=1) as out:
        await out.control("POST", "advice")
        await send(out, *EMPTY_PAGE, at(1))
        for number in range(adviser.TESTS_MAX - 1):
            await send(out, *GET, f"test={number}")
        assert places(await advice_of(out)) == []
        await send(out, *GET, "test=last")
        assert places(await advice_of(out)) == [("unread-page", "src/app.ts:1", "t")]


async def test_an_index_counts_as_read_if_any_sandbox_reads_it(autojump_clock, monkeypatch):
    monkeypatch.setattr("trinamo.bugs.advice.distribution.INDEX_WRITES_MIN", 2)
    async with outside(nodes=1) as out:
        await out.control("POST", "advice")
        one, other = await out.sandbox(), await out.sandbox()
        for box in one, other:
            await box.put("a")
        assert places(await advice_of(out)) == [("unread-index", None, None)]
        await send(one, *CHECK)
        assert places(await advice_of(out)) == []
