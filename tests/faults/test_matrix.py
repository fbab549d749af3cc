"""Each request fault meets each kind of request. `fired` must rise exactly if the caller can see a difference."""

import itertools
import json
from contextlib import asynccontextmanager

import pytest
import trio

from trinamo.faults import InvalidFault
from trinamo.faults.misses import miss_of
from trinamo.testing import cluster

pytestmark = pytest.mark.slow

FAULTS = {
    "throttle": {},
    "fail_before": {},
    "lost_answer": {"error": "ServiceUnavailable"},
    "drop_reply": {},
    "transaction_conflict": {},
    "unprocessed": {"items": 1},
    "short_pages": {"items": 1},
}
SEATS = {"TableName": "seats"}
ROWS = [("seats", "1"), ("seats", "2"), ("fares", "1")]


def table(name, key_type="S", **more):
    return {
        "TableName": name,
        "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
        "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": key_type}],
        "BillingMode": "PAY_PER_REQUEST",
        **more,
    }


def key(id_):
    return {"id": {"S": id_}}


def put(name, id_, state="free", **more):
    return {"TableName": name, "Item": key(id_) | {"state": {"S": state}}, **more}


def batch(rows, make):
    return {"RequestItems": {name: make([id_ for each, id_ in rows if each == name]) for name, _ in rows}}


def puts(ids):
    return [{"PutRequest": {"Item": put("", id_)["Item"]}} for id_ in ids]


def statements(text):
    return [{"Statement": f"{text.format(name)} WHERE id = '{id_}'"} for name, id_ in ROWS]


TAKEN = put("seats", "1", ConditionExpression="attribute_not_exists(id)")
UPDATES = statements("UPDATE {} SET state = 'free'")
REQUESTS = {
    "get": ("GetItem", SEATS | {"Key": key("1")}),
    "put": ("PutItem", put("seats", "1")),
    "scan": ("Scan", SEATS),
    "batch get": ("BatchGetItem", batch(ROWS, lambda ids: {"Keys": list(map(key, ids))})),
    "batch write": ("BatchWriteItem", batch(ROWS, puts)),
    "batch select": ("BatchExecuteStatement", {"Statements": statements("SELECT * FROM {}")}),
    "batch update": ("BatchExecuteStatement", {"Statements": UPDATES}),
    "transact get": ("TransactGetItems", {"TransactItems": [{"Get": SEATS | {"Key": key("1")}}]}),
    "transact write": ("TransactWriteItems", {"TransactItems": [{"Put": put(*row)} for row in ROWS]}),
    "transact update": ("ExecuteTransaction", {"TransactStatements": UPDATES}),
    "failed condition": ("PutItem", TAKEN),
    "failed transaction": ("TransactWriteItems", {"TransactItems": [{"Put": TAKEN}]}),
    "invalid scan": ("Scan", SEATS | {"Limit": 0}),
    "invalid batch": ("BatchWriteItem", batch(ROWS * 2, puts)),
    "invalid transaction": ("TransactWriteItems", {"TransactItems": [{"Put": TAKEN}] * 2}),
}


@asynccontextmanager
async def filled():
    index = {
        "IndexName": "copy",
        "KeySchema": table("")["KeySchema"],
        "Projection": {"ProjectionType": "ALL"},
    }
    async with cluster(nodes=1, seed=1) as running:
        await running.load(table("seats", GlobalSecondaryIndexes=[index]), table("fares"))
        await fill(running, "free")
        yield running


async def fill(running, state):
    for row in ROWS:
        await running.request("PutItem", put(*row, state))


async def send(running, label, **more):
    """Return the status and the body, or None without a response."""
    operation, parameters = REQUESTS[label]
    return await running.call(operation, json.dumps(parameters | more).encode())


async def cell(running, label, *verbs):
    """Return the response under some faults, and the verbs of those that have fired."""
    faults = [running.faults.add(verb, table="seats", count=1, **FAULTS[verb]) for verb in verbs]
    response = await send(running, label)
    running.faults.clear()
    return response, [verb for verb, fault in zip(verbs, faults, strict=True) if fault.fired]


@pytest.mark.parametrize("label", REQUESTS)
async def test_exactly_the_faults_that_change_a_response_have_fired(label, autojump_clock):
    async with filled() as running:
        usual, alone = await send(running, label), {}
        assert (usual[0] == 400) == label.startswith(("failed", "invalid"))
        for verb in FAULTS:
            alone[verb], fired = await cell(running, label, verb)
            assert bool(fired) == (alone[verb] != usual), verb
        for pair in itertools.product([verb for verb in FAULTS if alone[verb] != usual], repeat=2):
            response, fired = await cell(running, label, *pair)
            assert [alone[verb] for verb in fired] == [response], pair


@pytest.mark.parametrize("count", [1, 3])
async def test_concurrent_requests_lose_as_many_responses_as_the_count(count, autojump_clock):
    responses = []

    async def collect(label):
        responses.append(await send(running, label))

    async with filled() as running:
        fault = running.faults.drop_reply(count=count)
        async with trio.open_nursery() as nursery:
            for label in ["failed condition", "put", "failed condition"] * 5:
                nursery.start_soon(collect, label)
    assert responses.count(None) == fault.fired == count


@pytest.mark.parametrize("verb", ["throttle", "transaction_conflict"])
@pytest.mark.parametrize("label", ["transact write", "transact update"])
async def test_the_retry_of_a_committed_transaction_is_not_canceled(verb, label, autojump_clock):
    async with filled() as running:
        await send(running, label, ClientRequestToken="paid")
        await send(running, "failed transaction", ClientRequestToken="failed")
        fault = running.faults.add(verb)
        statuses = [
            (await send(running, label, ClientRequestToken=each))[0] for each in ("paid", "new", "new")
        ]
        assert (statuses, fault.fired) == ([200, 400, 400], 2)
        await send(running, "failed transaction", ClientRequestToken="failed")
        assert fault.fired == 3


async def test_loading_a_seed_leaves_the_count_to_the_caller(tmp_path, autojump_clock):
    (seed := tmp_path / "trains.csv").write_text("id\nexpress\n", encoding="utf-8")
    async with filled() as running:
        fault = running.faults.throttle(count=1)
        await running.load(table("trains"), seed)
        assert fault.fired == 0
        assert (await send(running, "put"))[0] == 400


async def test_an_act_cannot_be_added(autojump_clock):
    async with cluster() as running:
        for verb, fields in ("crash", {"node": "n2"}), ("restart", {"node": "n2"}), ("repair", {}):
            with pytest.raises(InvalidFault, match=rf"call faults\.{verb}\(\)"):
                running.faults.add(verb, **fields)
        assert running.faults.show() == []


async def states(running, label):
    found = json.loads((await send(running, label))[1])["Responses"]
    if label == "batch select":
        return [each["Item"]["state"]["S"] for each in found]
    return [item["state"]["S"] for name, id_ in ROWS for item in found[name] if item["id"]["S"] == id_]


@pytest.mark.parametrize("label", ["batch get", "batch select"])
async def test_each_item_of_a_batch_has_the_lag_of_the_faults_that_select_it(label, autojump_clock):
    async with filled() as running:
        arn = (await running.request("DescribeTable", SEATS))["Table"]["TableArn"]
        running.faults.stale_reads(lag_ms=60_000, key={"id": "2"})
        running.faults.stale_reads(lag_ms=1_000, table=arn)
        await fill(running, "held")
        await trio.sleep(2)
        await fill(running, "sold")
        assert await states(running, label) == ["held", "free", "sold"]


@pytest.mark.parametrize(("key_type", "selected", "other"), [("B", "AP8=", "AQ=="), ("N", "1.50", "2")])
async def test_a_stale_key_of_a_batch_may_have_any_type(key_type, selected, other, autojump_clock):
    keys = [{"id": {key_type: each}} for each in (selected, other)]
    async with cluster(nodes=1) as running:
        await running.load(table("seats", key_type))
        running.faults.stale_reads(lag_ms=60_000, key=keys[0])
        for each in keys:
            await running.call("PutItem", json.dumps(SEATS | {"Item": each}).encode())
        _, body = await running.call(
            "BatchGetItem", json.dumps({"RequestItems": {"seats": {"Keys": keys}}}).encode()
        )
    assert json.loads(body)["Responses"] == {"seats": keys[1:]}


@pytest.mark.parametrize("has_written", [False, True])
@pytest.mark.parametrize(
    ("label", "more"), [("get", {}), ("batch get", {}), ("scan", {}), ("scan", {"IndexName": "copy"})]
)
async def test_a_stale_read_always_fires_but_misses_if_it_changes_nothing(
    label, more, has_written, autojump_clock
):
    async with filled() as running:
        await trio.sleep(2)
        fault = running.faults.stale_reads(lag_ms=1_000, count=1)
        if has_written:
            await fill(running, "sold")
        first, second = [await send(running, label, **more) for _ in range(2)]
    assert (fault.fired, first != second, miss_of(fault) is None) == (1, has_written, has_written)
