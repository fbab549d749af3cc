"""Every operation, by name, by ARN and as PartiQL, against every layer and every other reader of requests.

A new operation needs an entry in `samples.py`, and a new reader needs a test here. Each test collects the samples for which
its reader is wrong, so that one run shows all of them.
"""

import re
from contextlib import asynccontextmanager
from copy import deepcopy
from pprint import pformat

import orjson
import pytest

import trinamo.testing
from access.samples import ARN, ENTRIES, KEY, Does, definition, models, samples
from trinamo.access.operations import ROWS
from trinamo.faults.behaviors import RequestBehavior, fitting
from trinamo.gateway.http.protocol import ApiRequest
from trinamo.gateway.http.request_log import subject_of
from trinamo.model.requests.operations import SERVICES, service_of
from trinamo.server.layers.advice.watcher import Watcher
from trinamo.server.layers.behaviors.chaos import Chaos
from trinamo.server.layers.chain import Place
from trinamo.usage.prices import PRICES
from upstream.engines import as_remote, front

SAMPLES = samples()
OF_DYNAMODB = [each for each in SAMPLES if each.operation in SERVICES]
ON_ITEMS = [each for each in SAMPLES if each.on_items]


@asynccontextmanager
async def shop(**options):
    async with trinamo.testing.cluster(nodes=1, **options) as cluster:
        await cluster.request("CreateTable", definition("orders"))
        yield cluster


async def send(cluster, sample, **caller):
    """Return the error code, also that of a part of a batch or transaction, or "" for a success."""
    status, body = await cluster.call(sample.operation, orjson.dumps(sample.parameters), **caller)
    answer = orjson.loads(body or b"{}")
    if status == 200 and sample.operation == "BatchExecuteStatement":
        return answer["Responses"][0].get("Error", {}).get("Code", "")
    if "CancellationReasons" in answer:
        return answer["CancellationReasons"][0]["Code"]
    return answer.get("__type", "").rpartition("#")[2]


async def prepare(cluster, sample):
    """Leave the item so that the sample succeeds."""
    operation, member = ("DeleteItem", "Key") if "INSERT" in repr(sample) else ("PutItem", "Item")
    await cluster.request(operation, {"TableName": "orders", member: KEY})


def request_of(sample):
    operation, _, parameters = sample
    return ApiRequest(operation, service_of(operation), deepcopy(parameters), "000000000000", "us-east-1")


def test_every_operation_of_the_models_has_a_row_and_an_entry():
    assert set(models()) - set(ENTRIES) == set()
    assert set(ROWS) == set(ENTRIES)


def test_the_request_log_names_the_table():
    expected = {Does.NOTHING: ""}
    assert [
        each for each in SAMPLES if subject_of(request_of(each)).table != expected.get(each.does, "orders")
    ] == []


@pytest.mark.slow
async def test_faults_select_requests_by_their_table_and_by_what_they_do(autojump_clock):
    wrong = []
    async with shop() as cluster:
        for sample in OF_DYNAMODB:
            faults, only = cluster.faults, {"operation": sample.operation, "ms": 1}
            names_table = sample.does is not Does.NOTHING
            has_key = sample.on_items and sample.operation not in ("Query", "Scan", "SearchVectors")
            expected = {
                faults.delay(table="orders", **only): names_table,
                faults.delay(table=f"{ARN}orders", **only): names_table,
                faults.delay(table="other", **only): False,
                faults.delay(table=f"{ARN}orders".replace("us-east-1", "eu-west-1"), **only): False,
                faults.delay(table="orders", ms=1): sample.on_items,
                faults.delay(key=KEY, ms=1): has_key,
                faults.delay(key={"id": {"S": "other"}}, ms=1): False,
                faults.conflict(table="orders"): sample.does is Does.WRITE_ITEMS
                or "Transact" in sample.operation,
            }
            if not sample.on_items:  # for items, this error would hide the conflict
                faults.fail_before(operation=sample.operation)  # nothing needs to be performed
            await send(cluster, sample)
            wrong += [
                (sample, fault.show()) for fault, fires in expected.items() if bool(fault.fired) != fires
            ]
            faults.clear()
    assert not wrong, pformat(wrong)


async def wrongly_counted(cluster):
    wrong = []
    for sample in ON_ITEMS:
        await prepare(cluster, sample)
        with cluster.usage() as used:
            code = await send(cluster, sample)
        tables = [
            (each["table"], each["totals"]["requests"])
            for each in used.report["tables"]
            if each["totals"].get("requests")
        ]
        writes = sample.does is Does.WRITE_ITEMS
        reads = not writes and sample.operation != "SearchVectors"  # which consumes bytes
        if (code, tables, used.read_units > 0, used.write_units > 0) != ("", [("orders", 1)], reads, writes):
            wrong.append((sample, code, tables, used.read_units, used.write_units))
    return wrong


@pytest.mark.slow
async def test_usage_counts_reads_and_writes_for_their_table(autojump_clock):
    async with shop() as cluster:
        assert await wrongly_counted(cluster) == []
        with cluster.usage() as used:
            for sample in SAMPLES:
                if not sample.on_items and sample.operation != "GetRecords":
                    await send(cluster, sample)
        assert used.requests == 0


async def test_chaos_throttles_the_table_and_loses_only_the_answers_of_writes(autojump_clock):
    wrong = []
    async with shop() as cluster:
        chaos = Chaos(lambda: 0.0)
        for sample in SAMPLES:
            behaviours = fitting(request_of(sample))
            if (RequestBehavior.LOST_ANSWER in behaviours) != (sample.does is Does.WRITE_ITEMS):
                wrong.append((sample, behaviours))
            if behaviours and not sample.on_items:
                wrong.append((sample, behaviours))
            if RequestBehavior.THROTTLE in behaviours:
                result = await chaos.perform(
                    cluster._cluster.layers.engine, request_of(sample), RequestBehavior.THROTTLE
                )
                [reason] = result.answer.members["throttlingReasons"]
                is_write = "Write" in reason["reason"]
                if not reason["resource"].startswith(f"{ARN}orders") or is_write != (
                    sample.does is Does.WRITE_ITEMS
                ):
                    wrong.append((sample, reason))
    assert not wrong, pformat(wrong)


@pytest.mark.slow
async def test_the_adviser_sees_the_table_of_each_request_for_items(autojump_clock):
    wrong, seen = [], []
    async with shop() as cluster:
        service = cluster._cluster
        watcher = Watcher(service.layers.engine, service.clock, PRICES)
        watcher.adviser.see = seen.append
        service.layers.set(Place.ADVISER, watcher.layer)
        for sample in SAMPLES:
            if sample.on_items:
                await prepare(cluster, sample)
            seen.clear()
            await send(cluster, sample)
            tables = [facts.address.arn for exchange in seen for facts in exchange.tables.values()]
            if tables != [f"{ARN}orders"] * sample.on_items:
                wrong.append((sample, tables))
    assert not wrong, pformat(wrong)


def denying(table):
    resources = [f"{ARN}{table}", f"{ARN}{table}/*", f"arn:aws:dynamodb::000000000000:global-table/{table}"]
    allow = {"Effect": "Allow", "Action": "*", "Resource": "*"}
    return {
        "Version": "2012-10-17",
        "Statement": [allow, {"Effect": "Deny", "Action": "*", "Resource": resources}],
    }


@pytest.mark.slow
async def test_a_policy_that_denies_a_table_denies_all_its_requests_and_no_others(autojump_clock):
    wrong = []
    async with shop() as cluster:
        for table in "orders", "other":
            key = (await cluster.credentials(denying(table)))["AccessKeyId"]
            for sample in SAMPLES:
                code = await send(cluster, sample, key=key)
                is_denied = table == "orders" and sample.does not in (Does.NOTHING, Does.LIST)
                if code.startswith("AccessDenied") != is_denied:
                    wrong.append((sample, table, code))
    assert not wrong, pformat(wrong)


def record_requests(engine):
    """Return a list that gets the operation and the JSON of each request that reaches an engine."""
    received = []

    async def layer(handle, request):
        received.append((request.operation, orjson.dumps(request.parameters).decode()))
        return await handle(request)

    engine._cluster.layers.set(Place.CHAOS, layer)
    return received


@pytest.mark.slow
async def test_an_upstream_gets_no_change_of_a_table_that_the_run_does_not_own(tmp_path):
    wrong = []
    async with shop(shared=True) as engine, front(as_remote(engine.url), tmp_path) as cluster:
        received = record_requests(engine)
        for sample in OF_DYNAMODB:
            received.clear()
            code = await send(cluster, sample)
            changes = sample.does in (Does.WRITE_ITEMS, Does.CHANGE)
            is_forwarded = sample.operation in dict(received) or sample.operation == "DescribeEndpoints"
            if (code == "AccessDeniedException", is_forwarded) != (changes, not changes):
                wrong.append((sample, code))
    assert not wrong, pformat(wrong)


@pytest.mark.slow
async def test_an_upstream_gets_only_names_with_the_prefix_and_its_usage_is_counted(tmp_path):
    wrong = []
    async with (
        trinamo.testing.cluster(nodes=1, shared=True) as engine,
        front(engine.url, tmp_path, temporary=True) as cluster,
    ):
        await cluster.request("CreateTable", definition("orders"))
        [prefixed] = (await engine.request("ListTables", {}))["TableNames"]
        assert await wrongly_counted(cluster) == []
        received = record_requests(engine)
        for sample in OF_DYNAMODB:
            received.clear()
            await send(cluster, sample)
            names = {name for _, text in received for name in re.findall(r"[\w-]*orders", text)}
            is_forwarded = sample.operation in dict(received)
            if sample.does is not Does.NOTHING and (names != {prefixed} or not is_forwarded):
                wrong.append((sample, received[:]))
    assert not wrong, pformat(wrong)
