"""What a copy drops or undoes is reported: the writes of other programs to the target, and auto scaling."""

import contextlib
import json
import signal
import subprocess

import boto3
import pytest

from cli.calls import run_in_process
from cli.data.test_copy import STREAM, sides  # noqa: F401 - a fixture
from cli.data.test_table_copy import line  # noqa: F401 - a fixture
from dynamodb.support.server import command
from trinamo.client.calls.caller import Caller
from trinamo.client.calls.pace import Pace
from trinamo.client.errors import error_of
from trinamo.client.network.origin import Origin
from trinamo.client.network.transport import Lost
from trinamo.client.retries import Policy
from trinamo.copying.auto_scaling import scaling_origin
from trinamo.copying.definitions import find_table
from trinamo.copying.ledger import Ledger
from trinamo.copying.progress import CopyFailed
from trinamo.copying.table_copy import CopyPlan, TableCopy
from upstream.engines import key

# ruff: noqa: F811
THEIRS = {"by": {"S": "another program"}}


class Runs:
    """The runs of one copy. Each opens the ledger's file again."""

    def __init__(self, line, path):
        self.line, self.path, self.progress, self.undone = line, path, {}, []

    async def run(self, *, repair=False):
        caller = Caller(self.line, self.line.client.environment, Policy(pause_s=0.0))
        ledger, warn = Ledger(self.path), self.line.warnings.append
        plan = CopyPlan(caller, Pace(caller.environment), 1, True, warn, ledger, self._add, repair=repair)
        try:
            copy = await TableCopy.open(await find_table(caller, "orders"), "copy", plan, self.progress)
            await copy.scan()
            await copy.follow(lambda: True)
            assert not (await copy.verify(repair=False)).differing
            return copy.undone
        finally:
            ledger.close()

    def _add(self, table, key, item):
        self.undone.append((key["id"]["S"], item))


@pytest.fixture
def runs(line, tmp_path):
    return Runs(line, tmp_path / "writes")


async def delete(line, name, id_):
    await line.client.call("DeleteItem", {"TableName": name, "Key": key(id_)})


async def test_each_kind_of_undone_write_is_found_by_a_later_run_and_no_other(autojump_clock, runs, line):
    for id_ in "changed", "deleted", "deleted in both", "only ours", "source deletes":
        await line.put("orders", id_)
    assert await runs.run() == 0
    for id_ in "changed", "inserted", "source deletes":
        await line.put("copy", id_, **THEIRS)
    for id_ in "deleted", "deleted in both":
        await delete(line, "copy", id_)
    for id_ in "changed", "deleted", "inserted", "only ours", "new":
        await line.put("orders", id_, version={"N": "2"})
    for id_ in "deleted in both", "source deletes":
        await delete(line, "orders", id_)
    assert await runs.run() == await runs.run() == 4
    assert dict(runs.undone) == {"deleted": None} | {
        id_: key(id_) | THEIRS for id_ in ("changed", "inserted", "source deletes")
    }


def refusing(line, code, *operations):
    """Return a `call` for a target that rejects these operations."""

    async def call(operation, parameters):
        if operation in operations:
            raise error_of(400, json.dumps({"__type": code, "message": "no"}).encode())
        return await line.client.call(operation, parameters)

    return call


@pytest.mark.slow
@pytest.mark.parametrize("write", ["BatchExecuteStatement", "PutItem"])
async def test_a_write_just_before_the_write_of_the_scan_is_found(
    autojump_clock, runs, line, monkeypatch, write
):
    target = refusing(line, "UnknownOperationException", *{"BatchExecuteStatement"} - {write})

    async def call(operation, parameters):
        if operation == write:
            await line.put("copy", "a", **THEIRS)
        return await target(operation, parameters)

    await line.put("orders", "a")
    monkeypatch.setattr(line, "call", call)
    assert await runs.run() == 1
    assert runs.undone == [("a", key("a") | THEIRS)]


@pytest.mark.slow
async def test_new_items_are_written_in_batches_whatever_their_attributes(autojump_clock, runs, line):
    odd = {"it's": {"NS": ["1", "2.5"]}, "'': ?}": {"B": "AP8="}, '"a.b"\n': {"M": {"c": {"NULL": True}}}}
    for number in range(30):
        await line.put("orders", str(number), **odd)
    await line.put("orders", "wide", **{f"attribute {number}": {"BOOL": True} for number in range(500)})
    sent = []
    line.after = lambda operation, _: sent.append(operation)
    assert await runs.run() == 0
    assert (sent.count("BatchExecuteStatement"), sent.count("PutItem")) == (2, 1)


@pytest.mark.slow
@pytest.mark.parametrize(("status", "attempts"), [(200, 1), (400, 1), (500, 3)])
async def test_a_target_that_fails_at_partiql_soon_gets_no_more(
    autojump_clock, runs, line, monkeypatch, status, attempts
):
    async def call(operation, parameters):
        if operation != "BatchExecuteStatement":
            return await line.client.call(operation, parameters)
        sent.append(operation)
        if status != 200:
            raise error_of(status, b"")
        return {"Responses": [{"Error": {"Code": "AccessDenied"}} for _ in parameters["Statements"]]}

    sent = []
    for number in range(76):
        await line.put("orders", str(number))
    monkeypatch.setattr(line, "call", call)
    assert await runs.run() == 0
    assert len(sent) == attempts


@pytest.mark.slow
@pytest.mark.parametrize("denied", ["BatchGetItem", "PutItem", "DeleteItem"])
async def test_a_copy_that_may_not_check_the_target_overwrites_it_only_with_repair(
    autojump_clock, runs, line, monkeypatch, denied
):
    refuse = refusing(line, "AccessDeniedException", denied)

    async def call(operation, parameters):
        return await (refuse if "copy" in str(parameters) else line.client.call)(operation, parameters)

    await line.put("orders", "a")
    await runs.run()
    await line.put("copy", "a", **THEIRS)
    await (delete(line, "orders", "a") if denied == "DeleteItem" else line.put("orders", "a", n={"N": "2"}))
    monkeypatch.setattr(line, "call", call)
    refusal = pytest.RaisesExc(CopyFailed, match=f"may not send {denied} to copy.* --repair")
    with pytest.RaisesGroup(refusal, flatten_subgroups=True):
        await runs.run()
    assert (await line.client.call("Scan", {"TableName": "copy"}))["Items"] == [key("a") | THEIRS]
    await runs.run(repair=True)
    assert line.warnings == []


@pytest.mark.slow
@pytest.mark.parametrize("exists", [False, True])
@pytest.mark.parametrize("failure", [Lost("no response"), RuntimeError("crash")])
async def test_an_own_write_without_a_response_is_not_taken_for_another_programs(
    autojump_clock, runs, line, failure, exists
):
    def fail(operation, _):
        if operation == ("PutItem" if exists else "BatchExecuteStatement"):
            line.after = lambda *_: None
            raise failure

    if exists:
        await line.put("orders", "a", version={"N": "0"})
    await runs.run()
    await line.put("orders", "a")
    line.after = fail
    with contextlib.suppress(RuntimeError):
        await runs.run()
    assert line.after is not fail
    await line.put("orders", "a", version={"N": "2"})
    assert await runs.run() == 0


@pytest.mark.slow
@pytest.mark.parametrize(("late_s", "undone"), [(5, 0), (1000, 1)])
@pytest.mark.parametrize("failure", [Lost("no response"), RuntimeError("crash")])
async def test_an_own_write_may_arrive_after_later_ones_until_its_signature_expires(
    autojump_clock, runs, line, monkeypatch, failure, late_s, undone
):
    async def copy_version(number):
        await line.put("orders", "a", version={"N": str(number)})
        return await runs.run()

    def fail(operation, request):
        if operation == "PutItem":
            line.after = lambda *_: None
            unanswered.append(request)
            raise failure

    unanswered = []
    await copy_version(0)
    await line.put("orders", "a", version={"N": "1"})
    line.after = fail
    with contextlib.suppress(RuntimeError):
        await runs.run()
    await copy_version(2)
    later = line.client.environment.wall() + late_s
    monkeypatch.setattr(type(line.client.environment), "wall", lambda _: later)
    await line.client.call("PutItem", *unanswered)
    assert await copy_version(3) == undone


@pytest.mark.slow
@pytest.mark.parametrize(("life_s", "undone"), [(100, 0), (10_000, 1)])
async def test_only_the_deletion_of_an_expired_item_is_no_write_of_another_program(
    autojump_clock, runs, line, life_s, undone
):
    expiry = {"Enabled": True, "AttributeName": "ends"}
    await line.call("UpdateTimeToLive", {"TableName": "orders", "TimeToLiveSpecification": expiry})
    await line.put("orders", "a", ends={"N": str(int(line.client.environment.wall()) + life_s)})
    await runs.run()
    await delete(line, "copy", "a")  # as its TTL does, a moment before the source extends the item's life
    await line.put("orders", "a")
    assert await runs.run() == undone


@pytest.mark.slow
async def test_without_its_ledger_a_copy_needs_repair_and_accuses_nobody(autojump_clock, runs, line):
    await line.put("orders", "a")
    await runs.run()
    runs.path.unlink()
    await line.put("orders", "a", version={"N": "2"})
    for _ in range(2):
        with pytest.raises(CopyFailed, match=r"the record of earlier writes to copy is missing.* --repair"):
            await runs.run()
    assert await runs.run(repair=True) == 0


@pytest.mark.slow
def test_the_result_counts_undone_writes_and_a_file_keeps_them(sides, tmp_path):
    sides.fill(2, **STREAM)
    theirs = {"id": {"N": "0"}, **THEIRS}
    words = command(*sides.words, "--follow", "--state", "state.json")
    with subprocess.Popen(words, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as copy:
        try:
            assert "following the source" in copy.stderr.readline()
            sides.target.put_item(TableName="orders", Item=theirs)
            sides.source.put_item(TableName="orders", Item={"id": {"N": "0"}})
            assert "undoes another program's write to orders" in copy.stderr.readline()
            copy.send_signal(signal.SIGINT)
            output, errors = copy.communicate(timeout=60)
        finally:
            copy.kill()
    assert (copy.returncode, json.loads(output)["undone"]) == (1, 1)
    assert "They are in state.undone.jsonl" in errors
    [kept] = tmp_path.iterdir()
    assert json.loads(kept.read_text()) == {"table": "orders", "key": {"id": {"N": "0"}}, "item": theirs}
    assert sides.are_equal()


@pytest.mark.slow
def test_a_copy_warns_of_the_auto_scaling_that_it_drops(sides):
    capacity = {"ReadCapacityUnits": 1, "WriteCapacityUnits": 1}
    for name in "fixed", "scaled":
        sides.fill(0, name, BillingMode="PROVISIONED", ProvisionedThroughput=capacity)
    sides.fill(0, "warm", WarmThroughput={"WriteUnitsPerSecond": 5_000})
    sides.source.update_contributor_insights(TableName="warm", ContributorInsightsAction="ENABLE")
    keys = {"aws_access_key_id": "a", "aws_secret_access_key": "b"}
    scaling = boto3.client("application-autoscaling", "us-east-1", endpoint_url=sides.server.url, **keys)
    scaling.register_scalable_target(
        ServiceNamespace="dynamodb",
        ResourceId="table/scaled",
        ScalableDimension="dynamodb:table:WriteCapacityUnits",
        MinCapacity=1,
        MaxCapacity=9,
    )
    assert run_in_process(*sides.words).stderr.splitlines() == [
        "trinamo: warning: these settings of scaled are not copied: auto scaling",
        "trinamo: warning: these settings of warm are not copied: Contributor Insights, warm throughput",
    ]


@pytest.mark.parametrize(
    ("url", "host"),
    [
        ("https://dynamodb.eu-west-1.amazonaws.com", "application-autoscaling.eu-west-1.amazonaws.com"),
        (
            "https://dynamodb.cn-north-1.amazonaws.com.cn",
            "application-autoscaling.cn-north-1.amazonaws.com.cn",
        ),
        ("http://127.0.0.1:8000", "127.0.0.1"),
    ],
)
def test_only_aws_has_auto_scaling_at_another_host(url, host):
    assert scaling_origin(Origin.of(url)).host == host
