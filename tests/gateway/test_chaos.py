"""Chaos shows only what DynamoDB may show: each answer is compared with those that the engine gives by itself."""

import json
from contextlib import asynccontextmanager
from functools import partial
from types import SimpleNamespace

import orjson
import pytest

import trinamo.testing
from trinamo.faults.behaviors import RequestBehavior, fitting
from trinamo.gateway.http.protocol import DYNAMODB, ApiRequest
from trinamo.model.requests.errors import ApiError
from trinamo.server.layers.advice.watcher import Watcher
from trinamo.server.layers.behaviors.at_random import RandomChaos
from trinamo.server.layers.behaviors.chaos import Chaos
from trinamo.usage.charges import WRITE_THROTTLES
from trinamo.usage.meter import Meter
from trinamo.usage.prices import PRICES
from trinamo.world import seeded_random

TABLE = {
    "TableName": "rows",
    "AttributeDefinitions": [
        {"AttributeName": name, "AttributeType": kind} for name, kind in ("kS", "nN", "gS", "sN")
    ],
    "KeySchema": [{"AttributeName": "k", "KeyType": "HASH"}, {"AttributeName": "n", "KeyType": "RANGE"}],
    "GlobalSecondaryIndexes": [
        {
            "IndexName": "by-g",
            "KeySchema": [
                {"AttributeName": "g", "KeyType": "HASH"},
                {"AttributeName": "s", "KeyType": "RANGE"},
            ],
            "Projection": {"ProjectionType": "INCLUDE", "NonKeyAttributes": ["v"]},
        }
    ],
    "BillingMode": "PAY_PER_REQUEST",
}
ROWS = {"TableName": "rows"}
ARN = "arn:aws:dynamodb:us-east-1:000000000000:table/rows"


def key(n):
    return {"k": {"S": "a"}, "n": {"N": str(n)}}


def row(n, v=0, g="x"):
    return {**key(n), "v": {"N": str(v)}, "g": {"S": g}, "s": {"N": str(10 - n)}, "other": {"S": "o"}}


def query(condition="k = :k", values=(), **more):
    values = {":k": {"S": "x" if "IndexName" in more else "a"}, **dict(values)}
    return "Query", {**ROWS, "KeyConditionExpression": condition, "ExpressionAttributeValues": values, **more}


def puts(*items):
    return "BatchWriteItem", {"RequestItems": {"rows": [{"PutRequest": {"Item": item}} for item in items]}}


class Bench:
    """A table of six rows, and chaos in front of it, with a clock of its own."""

    def __init__(self, engine):
        self.engine = engine
        self.now = 0.0
        self.chaos = Chaos(lambda: self.now)

    async def send(self, operation, parameters, behaviour=None, **how):
        assert behaviour is None or behaviour in fitting(request(operation, parameters))
        self.request = request(operation, parameters)
        answer = (await self.chaos.perform(self.engine, self.request, behaviour, **how)).answer
        return answer if isinstance(answer, ApiError) else orjson.loads(answer)


def request(operation, parameters):
    return ApiRequest(operation, DYNAMODB, json.loads(json.dumps(parameters)), "000000000000", "us-east-1")


@asynccontextmanager
async def bench():
    async with trinamo.testing.cluster() as cluster:
        await cluster.request("CreateTable", TABLE)
        await cluster.request(*puts(*(row(n, v=n % 3) for n in range(6))))
        yield Bench(cluster._cluster.layers.engine)


ZERO = {":v": {"N": "0.0"}}
READS = [
    ("GetItem", {**ROWS, "Key": key(3)}),
    (
        "GetItem",
        {**ROWS, "Key": key("7.0"), "ProjectionExpression": "#v", "ExpressionAttributeNames": {"#v": "v"}},
    ),
    ("BatchGetItem", {"RequestItems": {"rows": {"Keys": [key(3), key(7)], "ProjectionExpression": "v"}}}),
    query(),
    query("k = :k AND n > :v", ZERO, ScanIndexForward=False, Limit=3),
    query(values=ZERO, FilterExpression="v = :v", Select="COUNT"),
    query("g = :k", IndexName="by-g"),
    query("g = :k", ZERO, IndexName="by-g", FilterExpression="v > :v", ProjectionExpression="n", Limit=2),
    ("Scan", {**ROWS, "ExpressionAttributeValues": ZERO, "FilterExpression": "v = :v"}),
]
WRITES = [
    ("PutItem", {**ROWS, "Item": row(7, v=1)}),
    ("UpdateItem", {**ROWS, "Key": key(3), "UpdateExpression": "REMOVE g, v"}),
    puts(row(3), row(7, g="y")),
    ("TransactWriteItems", {"TransactItems": [{"Delete": {**ROWS, "Key": key(n)}} for n in (3, 7)]}),
]


def comparable(operation, answer):
    """Only a Query promises an order."""
    for items in (
        () if operation == "Query" else [answer.get("Items", []), *answer.get("Responses", {}).values()]
    ):
        items.sort(key=lambda item: orjson.dumps(item, option=orjson.OPT_SORT_KEYS))
    return answer


async def test_a_stale_answer_is_the_one_that_the_engine_gave_before_the_write(autojump_clock):
    stale = set()
    async with bench() as b:
        for write in WRITES:
            before = [comparable(read[0], await b.send(*read)) for read in READS]
            b.now += 2
            await b.send(*write, author="somebody")
            for number, read in enumerate(READS):
                lag = RequestBehavior.INDEX_LAG if "IndexName" in read[1] else RequestBehavior.STALE_READS
                present = comparable(read[0], await b.send(*read))
                assert comparable(read[0], await b.send(*read, lag, reader=number)) == before[number]
                assert bool(b.request.notes) == (before[number] != present)
                stale |= {number} if b.request.notes else set()
                assert comparable(read[0], await b.send(*read, lag, reader=number)) == present
    assert len(stale) == len(READS)


@pytest.mark.slow
async def test_the_consistent_part_of_a_batch_is_never_stale(autojump_clock):
    asked = {"rows": {"Keys": [key(7)], "ConsistentRead": True}, "more": {"Keys": [key(7)]}}
    async with bench() as b:
        await b.send("CreateTable", {**TABLE, "TableName": "more"})
        for table in asked:
            await b.send("PutItem", {"TableName": table, "Item": key(7)}, author="somebody")
        answer = await b.send("BatchGetItem", {"RequestItems": asked}, RequestBehavior.STALE_READS)
    assert answer["Responses"] == {"rows": [key(7)], "more": []}


async def test_a_write_is_settled_by_time_and_by_a_later_one_that_is_not_recorded(autojump_clock):
    get = "GetItem", {**ROWS, "Key": key(7)}
    async with bench() as b:
        await b.send("PutItem", {**ROWS, "Item": row(7)}, author="somebody")
        assert await b.send(*get, RequestBehavior.STALE_READS, reader=1) == {}
        b.now += 1.1
        assert "Item" in await b.send(*get, RequestBehavior.STALE_READS, reader=2)
        await b.send("DeleteItem", get[1], author="somebody")
        await b.send("PutItem", {**ROWS, "Item": row(8)})
        assert await b.send(*get, RequestBehavior.STALE_READS, reader=3) == {}


@pytest.mark.parametrize(
    ("read", "exempt"),
    [
        (query(ConsistentRead=True), RequestBehavior.STALE_READS),
        (
            ("TransactGetItems", {"TransactItems": [{"Get": {**ROWS, "Key": key(1)}}]}),
            RequestBehavior.STALE_READS,
        ),
        (query(Limit=10), RequestBehavior.SHORT_PAGES),
        (query(), RequestBehavior.EMPTY_PAGES),
        (WRITES[0], RequestBehavior.TRANSACTION_CONFLICT),
        (("CreateTable", TABLE), RequestBehavior.THROTTLE),
    ],
)
def test_a_request_is_exempt_from_what_it_would_not_meet(read, exempt):
    assert exempt not in fitting(request(*read))


@pytest.mark.slow
async def test_a_write_by_arn_can_be_missed_until_a_statement_writes_its_table(autojump_clock):
    get = "GetItem", {**ROWS, "Key": key(7)}
    async with bench() as b:
        await b.send("CreateTable", {**TABLE, "TableName": "more"})
        await b.send("PutItem", {"TableName": ARN, "Item": row(7)}, author="somebody")
        for reader, (statement, is_missed) in enumerate(
            [
                ('/* a read */ SELECT * FROM "rows"', True),
                ("INSERT INTO \"more\" VALUE {'k': 'a', 'n': 1}", True),
                ("DELETE FROM \"rows\" WHERE k = 'a' AND n = 1", False),
            ]
        ):
            assert "Items" in await b.send("ExecuteStatement", {"Statement": statement})
            assert (await b.send(*get, RequestBehavior.STALE_READS, reader=reader) == {}) is is_missed


@pytest.mark.slow
@pytest.mark.parametrize(
    ("statement", "reason", "resource"),
    [
        ("-- SELECT\nDELETE FROM \"rows\" WHERE k = 'a' AND n = 1", "TableWrite", ARN),
        ('SELECT * FROM "rows"."by-g"', "IndexRead", f"{ARN}/index/by-g"),
    ],
)
async def test_a_throttled_statement_names_its_resource(autojump_clock, statement, reason, resource):
    async with bench() as b:
        error = await b.send("ExecuteStatement", {"Statement": statement}, RequestBehavior.THROTTLE)
    expected = {"reason": f"{reason}KeyRangeThroughputExceeded", "resource": resource}
    assert (error.code, error.members) == ("ThrottlingException", {"throttlingReasons": [expected]})


@pytest.mark.slow
async def test_a_transaction_of_statements_conflicts_at_its_first_update(autojump_clock):
    texts = [
        "DELETE FROM \"rows\" WHERE k = 'a' AND n = 1",
        "UPDATE \"rows\" SET v = 1 WHERE k = 'a' AND n = 2",
    ]
    transaction = {"TransactStatements": [{"Statement": text} for text in texts]}
    async with bench() as b:
        error = await b.send("ExecuteTransaction", transaction, RequestBehavior.TRANSACTION_CONFLICT)
    assert [each["Code"] for each in error.members["CancellationReasons"]] == ["None", "TransactionConflict"]


@pytest.mark.slow
async def test_pages_add_up(autojump_clock):
    operation, parameters = query(values=ZERO, FilterExpression="v > :v")
    async with bench() as b:
        whole = (await b.send(operation, parameters))["Items"]
        for behaviour, counts in (
            (RequestBehavior.SHORT_PAGES, [2, 1, 1, 0]),
            (RequestBehavior.EMPTY_PAGES, [0, 2, 0, 2]),
        ):
            pages = [await b.send(operation, parameters, behaviour)]
            while start := pages[-1].get("LastEvaluatedKey"):
                pages.append(await b.send(operation, {**parameters, "ExclusiveStartKey": start}, behaviour))
            assert [page["Count"] for page in pages] == counts
            assert [item for page in pages for item in page["Items"]] == whole


@pytest.mark.slow
@pytest.mark.parametrize(
    ("read", "gets_cursor"),
    [
        (query("k = :k AND n < :v", {":v": {"N": "1"}}), True),
        (query("g = :k AND s = :v", {":v": {"N": "10"}}, IndexName="by-g"), True),
        (("ExecuteStatement", {"Statement": 'SELECT * FROM "rows" WHERE s = 7'}), True),
        (query("k = :k AND n = :v", ZERO), False),
        (("ExecuteStatement", {"Statement": "SELECT * FROM \"rows\" WHERE k = 'a' AND n = 0"}), False),
    ],
)
async def test_a_last_item_gets_a_cursor_unless_its_whole_key_is_given(autojump_clock, read, gets_cursor):
    operation, parameters = read
    async with bench() as b:
        page = await b.send(*read, RequestBehavior.SHORT_PAGES)
        assert (len(page["Items"]), "LastEvaluatedKey" in page) == (1, gets_cursor)
        if gets_cursor:
            start = {"ExclusiveStartKey": page["LastEvaluatedKey"]}
            start = start if operation == "Query" else {"NextToken": page["NextToken"]}
            rest = await b.send(operation, parameters | start, RequestBehavior.SHORT_PAGES)
            assert (rest["Items"], rest.get("LastEvaluatedKey")) == ([], None)


@pytest.mark.slow
async def test_at_the_highest_rate_some_reads_are_stale(autojump_clock):
    async with bench() as b:
        layer, responses = RandomChaos(1.0, seeded_random(1), lambda: 0.0, lambda: 0), []
        for n in range(10, 30):
            while isinstance(await layer(b.engine, request("PutItem", {**ROWS, "Item": row(n)})), ApiError):
                pass
            responses.append(await layer(b.engine, request("GetItem", {**ROWS, "Key": key(n)})))
        assert b"{}" in responses


async def test_unprocessed_writes_are_not_done_and_their_retry_is_exempt(autojump_clock):
    async with bench() as b:
        left = (await b.send(*puts(row(7), row(8), row(9)), RequestBehavior.UNPROCESSED_ITEMS))[
            "UnprocessedItems"
        ]
        assert left == puts(row(8), row(9))[1]["RequestItems"]
        assert (await b.send(*query()))["Count"] == 7
        again = await b.send("BatchWriteItem", {"RequestItems": left}, RequestBehavior.UNPROCESSED_ITEMS)
        assert again["UnprocessedItems"] == {}


@pytest.mark.slow
async def test_a_request_that_is_invalid_gets_its_error_and_has_no_effect(autojump_clock):
    wrong = [
        row(7),
        {"k": {"S": "a"}},
        {**row(8), "g": {"N": "1"}},
        {**row(8), "v": {"SS": []}},
        {**key(8), "k": 5},
    ]
    requests = [
        *(puts(row(7), item) for item in wrong),
        puts(*map(row, range(7, 40))),
        ("BatchWriteItem", {"RequestItems": {"rows": 5}}),
        ("BatchWriteItem", {"RequestItems": {"rows": [{"PutRequest": {"Item": row(7)}}, None]}}),
        ("BatchGetItem", {"RequestItems": {"rows": {"Keys": [key(1), key(1)]}}}),
        ("BatchGetItem", {"RequestItems": []}),
        ("Query", {"TableName": 5, "Limit": "x"}),
        ("PutItem", {"TableName": "missing", "Item": []}),
        ("PutItem", {**ROWS, "Item": {"k": [], "n": None}}),
    ]
    async with bench() as b:
        for each in requests:
            expected = await b.send(*each)
            assert isinstance(expected, ApiError)
            for behaviour in set(fitting(request(*each))) - {RequestBehavior.THROTTLE}:
                assert str(await b.send(*each, behaviour, author="somebody")) == str(expected)
        assert (await b.send(*query()))["Count"] == 6


def mutations(tree):
    """Yield the tree with each of its values replaced by a wrong one."""
    deep = {"S": "x"}
    for _ in range(200):
        deep = {"L": [deep]}
    for name, value in tree.items() if isinstance(tree, dict) else enumerate(tree):
        inner = mutations(value) if isinstance(value, dict | list) else ()
        for wrong in (None, 5, "x", [], [5], {}, deep, *inner):
            yield (
                {**tree, name: wrong} if isinstance(tree, dict) else [*tree[:name], wrong, *tree[name + 1 :]]
            )


@pytest.mark.slow
async def test_a_malformed_request_gets_an_answer_from_chaos_and_the_adviser(autojump_clock):
    reads = [READS[1], READS[2], READS[7], ("ExecuteStatement", {"Statement": 'SELECT * FROM "rows"'})]
    writes = [("PutItem", {**ROWS, "Item": key(7)}), WRITES[1], puts(key(3), key(7)), WRITES[3]]
    async with bench() as b:
        chaos = RandomChaos(1.0, seeded_random(1), lambda: 0.0, lambda: 0)
        watcher = Watcher(b.engine, SimpleNamespace(monotonic=lambda: 0.0, wall=lambda: 0.0), PRICES)
        answered = 0
        for operation, valid in writes + reads:
            for parameters in mutations(valid):
                sent = request(operation, parameters)
                answer = await watcher.layer(partial(chaos, b.engine), sent)
                answered += isinstance(answer, bytes)
                assert isinstance(answer, bytes) or answer.status == 400 or "lost_answer" in str(sent.notes)
        assert watcher.advice()["requests"] == answered > 0


@pytest.mark.slow
async def test_at_the_highest_rate_one_retry_absorbs_each_error_and_the_console_is_exempt(autojump_clock):
    async with bench() as b:
        layer, codes = RandomChaos(1.0, seeded_random(1), lambda: 0.0, lambda: 0), set()
        for write in WRITES * 5:
            first = await layer(b.engine, request(*write))
            if isinstance(first, ApiError):
                codes.add(first.code)
                assert isinstance(await layer(b.engine, request(*write)), bytes)
        assert codes == {"ThrottlingException", "InternalServerError", "TransactionCanceledException"}
        polling = request(*query())
        polling.background = True
        assert isinstance(await layer(b.engine, polling), bytes)
        assert polling.notes == ()


async def test_each_throttle_of_chaos_is_counted_as_usage(autojump_clock):
    async with bench() as b:
        meter = Meter(lambda: 0.0)
        layer = RandomChaos(1.0, seeded_random(1), lambda: 0.0, lambda: 0, meter)
        responses = [await layer(b.engine, request("PutItem", {**ROWS, "Item": row(n)})) for n in range(12)]
        codes = [each.code for each in responses if isinstance(each, ApiError)]
        assert 0 < codes.count("ThrottlingException") < len(codes)
        counted = meter.snapshot()
        assert counted.total(WRITE_THROTTLES, table="rows") == codes.count("ThrottlingException")
