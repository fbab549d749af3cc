"""The copy of one table, step by step, so that a test can change the tables between the steps."""

import itertools

import pytest

import trinamo.testing
from trinamo.client import connect
from trinamo.client.calls.caller import Caller
from trinamo.client.calls.pace import Pace
from trinamo.client.errors import OutcomeUnknown
from trinamo.client.network.transport import BODY_SIZE_MAX, Lost, dump
from trinamo.client.retries import Policy
from trinamo.copying.definitions import find_table
from trinamo.copying.progress import CopyFailed
from trinamo.copying.table_copy import CopyPlan, TableCopy
from upstream.engines import key, table

STREAM = {"StreamSpecification": {"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"}}


class Line:
    """A transport to a cluster, with the limit of HTTP. `after` sees each operation that was performed."""

    def __init__(self, client):
        self.client = client
        self.after = lambda operation, parameters: None
        self.warnings = []

    async def call(self, operation, parameters):
        assert len(dump(parameters)) <= BODY_SIZE_MAX
        answer = await self.client.call(operation, parameters)
        self.after(operation, parameters)
        return answer

    async def put(self, name, id_, **more):
        await self.client.call("PutItem", {"TableName": name, "Item": key(id_) | more})

    async def ids(self, name):
        return sorted(each["id"]["S"] for each in (await self.call("Scan", {"TableName": name}))["Items"])

    async def open(self):
        caller = Caller(self, self.client.environment, Policy(pause_s=0.0))
        plan = CopyPlan(caller, Pace(caller.environment), 1, True, self.warnings.append)
        return await TableCopy.open(await find_table(caller, "orders"), "copy", plan, {})


@pytest.fixture
async def line():
    async with trinamo.testing.cluster(nodes=1) as cluster, connect(cluster) as client:
        await cluster.load(table("orders", **STREAM, Tags=[{"Key": "team", "Value": "blue"}]))
        line = Line(client)
        line.cluster = cluster
        yield line


@pytest.mark.slow
async def test_changes_are_applied_although_their_json_exceeds_the_size_of_a_request(line):
    copy = await line.open()
    for number in range(8):
        await line.put("orders", str(number), text={"S": "\x01" * 400_000})  # six bytes each in JSON
    await copy.follow(lambda: True)
    verdict = await copy.verify(repair=False)
    assert (verdict.items, verdict.differing) == (8, 0)


@pytest.mark.parametrize("replaced", ["orders", "copy"])
async def test_nothing_is_repaired_if_a_table_was_replaced_meanwhile(line, replaced):
    await line.put("orders", "a")
    copy = await line.open()
    await copy.scan()
    await line.call("DeleteTable", {"TableName": replaced})
    await line.cluster.load(table(replaced))
    await line.put(replaced, "theirs")
    before = await line.ids("copy")
    with pytest.raises(CopyFailed, match=f"{replaced} in the .* was deleted or replaced"):
        await copy.verify(repair=True)
    assert await line.ids("copy") == before


async def test_tags_that_have_arrived_without_an_answer_are_not_called_missing(line):
    def lose(operation, _):
        if operation == "TagResource":  # dynalite answers it with `""`
            raise Lost("the answer is not a JSON object")

    line.after = lose
    await line.open()
    assert line.warnings == []


@pytest.mark.slow
async def test_the_position_in_the_stream_is_recent_in_every_shard(line, monkeypatch):
    """An old one would be trimmed during the scan."""

    async def change_all(version):
        items = [key(f"i{number}") | {"version": {"N": str(version)}} for number in range(24)]
        await line.call(
            "BatchWriteItem", {"RequestItems": {"orders": [{"PutRequest": {"Item": each}} for each in items]}}
        )

    await change_all(0)
    await line.cluster.split("orders")
    for version in range(1, 6):
        await change_all(version)
    await line.cluster.clock.advance("1h")
    begun = line.cluster._cluster.wall_clock.now() - 60
    monkeypatch.setattr(type(line.client.environment), "wall", lambda _: begun)
    await change_all(6)
    call, sizes = line.call, itertools.cycle([1000, 10])

    async def unevenly(operation, parameters):
        """One of the two shards is read to its end at once."""
        return await call(
            operation, parameters | ({"Limit": next(sizes)} if operation == "GetRecords" else {})
        )

    line.call = unevenly
    copy = await line.open()
    await copy.follow(lambda: True)
    assert copy.progress.changes <= 24


def listed(*texts):
    return {"L": [{"S": each} for each in texts]}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("seconds", "ours", "theirs", "differing"),
    [
        (3600, listed("a", "b"), listed("b", "a"), 1),
        (3600, {"SS": ["a", "b"]}, {"SS": ["b", "a"]}, 0),
        (3600, {"S": "1"}, {"N": "1"}, 1),
        (-3600, {"S": "a"}, {"S": "b"}, 0),
        (-6 * 365 * 86_400, {"S": "a"}, {"S": "b"}, 1),  # too long ago to expire
    ],
)
async def test_only_an_item_that_has_expired_may_differ(line, seconds, ours, theirs, differing):
    copy = await line.open()
    copy.expiry = "ends"  # without deletions by the cluster
    ends = {"N": f"{line.client.environment.wall() + seconds:.0f}"}
    await line.put("orders", "a", ends=ends, value=ours)
    await line.put("copy", "a", ends=ends, value=theirs)
    assert (await copy.verify(repair=False)).differing == differing


@pytest.mark.slow
async def test_changes_that_have_not_reached_the_target_are_applied_by_the_next_run(autojump_clock, line):
    await line.put("orders", "gone")
    copy = await line.open()
    await copy.scan()
    await copy.follow(lambda: True)
    await line.call("DeleteItem", {"TableName": "orders", "Key": key("gone")})
    for operation in "DeleteItem", "BatchWriteItem":
        line.cluster.faults.fail_before(operation=operation)
    with pytest.RaisesGroup(OutcomeUnknown, flatten_subgroups=True):
        await copy.follow(lambda: True)
    line.cluster.faults.clear()
    await copy.follow(lambda: True)
    assert await line.ids("copy") == []
