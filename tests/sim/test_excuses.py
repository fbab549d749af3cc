"""The checkers excuse no more than the manual does. Each test makes a cluster misbehave in a way that resembles a fault."""

import re

import orjson
import pytest
import structlog

from trinamo.model.requests.errors import ApiError, internal_server_error, service_unavailable, throttled
from trinamo.selfcheck.simulator.checks.anomalies import Append, Transaction, TransactionOutcome, anomalies
from trinamo.selfcheck.simulator.checks.errors import NOT_FOUND, is_allowed
from trinamo.selfcheck.simulator.run import RunSettings, run_seed
from trinamo.selfcheck.simulator.workloads.items.register import Register
from trinamo.sim.cluster import SimulatedCluster
from trinamo.sim.knobs import Knobs
from trinamo.sim.names import REGION

CONDITION_FAILED = ApiError("ConditionalCheckFailedException", "")


def failures(workload, operation, misbehave, after=0, times=10**6):
    """Run a workload on one node. After some requests of the operation, `misbehave` performs the next ones."""

    class Misbehaving(SimulatedCluster):
        count = 0

        async def perform(self, node, name, parameters, region=REGION):
            async def send(name=name, parameters=parameters):
                return orjson.loads(await SimulatedCluster.perform(self, node, name, parameters, region))

            self.count += name == operation
            if name == operation and after < self.count <= after + times:
                return orjson.dumps(await misbehave(send, parameters))
            return orjson.dumps(await send())

        def disk_failed(self, node):
            return True

    settings = RunSettings(1, nodes=1, chaos_s=1.0, pause_mean_s=0.1, faults=("heal",), workload=workload)
    return "\n".join(run_seed(settings, lambda machines, _: Misbehaving(machines, Knobs())).failures)


def raises(error):
    async def misbehave(send, parameters):
        raise error

    return misbehave


async def rejects_but_performs(send, parameters):
    await send()
    raise service_unavailable()


async def performs_unprocessed(send, parameters):
    return await send() | {"UnprocessedItems": parameters["RequestItems"]}


async def fails_conditions(send, parameters):
    if "ConditionExpression" in parameters:
        raise CONDITION_FAILED
    return await send()


async def deletes_instead(send, parameters):
    await send("DeleteItem", {name: parameters[name] for name in ("TableName", "Key")})
    raise internal_server_error()


async def returns_nothing(send, parameters):
    return await send() | {"Records": [], "Items": []}


@pytest.mark.parametrize(
    ("parameters", "error", "expected", "allowed"),
    [
        ({}, ApiError(NOT_FOUND, ""), (), False),
        ({}, ApiError(NOT_FOUND, ""), (NOT_FOUND,), True),
        ({}, ApiError("ValidationException", ""), (NOT_FOUND,), False),
        ({}, ApiError("TransactionCanceledException", ""), (), False),
        ({}, CONDITION_FAILED, (), False),
        ({"ConditionExpression": "a = b"}, CONDITION_FAILED, (), True),
        ({}, throttled("ThrottlingException", "TableWriteKeyRangeThroughputExceeded", "arn"), (), False),
        ({}, throttled("ThrottlingException", "IndexWriteKeyRangeThroughputExceeded", "arn"), (), True),
        ({}, internal_server_error(), (), True),
    ],
)
def test_an_error_needs_a_cause(parameters, error, expected, allowed):
    assert is_allowed("PutItem", parameters, error, expected, is_healthy=False) == allowed


def test_the_final_lists_have_no_aborted_or_invented_element():
    aborted = Transaction("T1", 1, [Append("x", "1")], TransactionOutcome.ABORTED, 2)
    assert [each.name for each in anomalies([aborted], final={"x": ["1", "2"]})] == ["G1a", "garbage"]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("workload", "operation", "misbehave", "when", "failure"),
    [
        ("register", "DeleteItem", raises(ApiError(NOT_FOUND, "")), {}, "NotFoundException without a cause"),
        ("register", "PutItem", raises(internal_server_error()), {"times": 1}, "Error without a cause"),
        ("transact", "Scan", raises(service_unavailable()), {"times": 70}, "Unavailable without a cause"),
        ("transact", "Scan", returns_nothing, {}, "lost append"),
        ("counter", "UpdateItem", fails_conditions, {}, "a condition failed"),
        ("scan", "UpdateItem", fails_conditions, {}, "a condition failed"),
        ("stock", "BatchWriteItem", rejects_but_performs, {"after": 1, "times": 2}, "were acknowledged"),
        ("stock", "BatchWriteItem", performs_unprocessed, {"after": 1, "times": 2}, "were acknowledged"),
        ("ttl", "DeleteItem", rejects_but_performs, {}, "was missing|but none did"),
        ("ttl", "PutItem", rejects_but_performs, {"after": 1, "times": 8}, "was rejected, but exists"),
        ("clock", "GetRecords", returns_nothing, {}, "the stream lacks"),
    ],
)
def test_misbehavior_is_not_excused(workload, operation, misbehave, when, failure):
    assert re.search(failure, failures(workload, operation, misbehave, **when))


@pytest.mark.slow
def test_an_update_of_unknown_outcome_excuses_no_early_expiry(monkeypatch):
    monkeypatch.setattr("trinamo.selfcheck.simulator.workloads.items.ttl.SOON_MEAN_S", 1000.0)
    assert "was missing" in failures("ttl", "UpdateItem", deletes_instead)


@pytest.mark.slow
def test_a_failed_disk_excuses_only_storage_errors():
    async def logs(send, parameters):
        log = structlog.get_logger().bind(node="n1", partition=1)
        log.error("flush failed", reason="storage could not write: write failed")
        log.error("replica failed", exc_info=KeyError(7))
        return await send()

    found = failures("register", "PutItem", logs)
    assert found == "logged an error: replica failed node=n1 partition=1: KeyError(7)"


@pytest.mark.slow
def test_a_violation_after_the_last_request_counts(monkeypatch):
    async def check(workload):
        workload.violations.append("noticed late")
        return []

    monkeypatch.setattr(Register, "check", check)
    assert failures("register", None, None) == "noticed late"
