"""A pass says what it could not test."""

import asyncio
import re
import uuid
from contextlib import nullcontext

import pytest
from anyio.from_thread import start_blocking_portal
from botocore.exceptions import ClientError

from testing.simulation.retries import table_with_retries
from testing.simulation.support import Runner, add, fails, passes, read

once = table_with_retries(total_max_attempts=1)


def handler(success, failure):
    def handle():
        try:
            add(to=once)
        except ClientError:
            return failure
        return success

    return handle


def response(status):
    return {"statusCode": status, "body": uuid.uuid4().hex}


@pytest.mark.slow
@pytest.mark.parametrize("handle", [handler(None, None), handler(response(200), response(200))])
def test_a_usual_return_without_confirmation_is_named_with_its_token(handle):
    def strict(sim):
        sim.together(handle)
        assert read("counter")

    summary = passes(lambda sim: sim.together(handle), faults=["throttle"], runs=5)
    [token] = re.findall(r"with (\S+), A returned as usual but was not confirmed", summary)
    assert "THROTTLED" in fails(strict, runner=Runner(token))


@pytest.mark.slow
@pytest.mark.parametrize("handle", [add, handler(True, False), handler(response(200), response(503))])
def test_a_caller_that_reports_its_error_is_not_named(handle):
    assert "confirmed" not in passes(lambda sim: sim.together(handle), faults=["throttle"], runs=5)


async def blocking():
    add()


@pytest.mark.slow
@pytest.mark.parametrize("backend", ["asyncio", "trio"])
def test_callers_that_block_one_loop_are_named_once(backend):
    def test(sim):
        with start_blocking_portal(backend) as portal:
            sim.together(*[lambda: portal.call(blocking)] * 2)

    assert passes(test, runs=4).count("A and B blocked one event loop at tests/") == 1


def test_callers_that_can_overlap_or_never_meet_are_not_named():
    def test(sim):
        sim.together(blocking, blocking)
        with start_blocking_portal() as portal:
            sim.together(*[lambda: portal.call(asyncio.to_thread, add)] * 2)
            sim.together(lambda: portal.call(blocking))
            sim.together(lambda: portal.call(blocking))

    assert "overlap" not in passes(test, runs=1)


@pytest.mark.slow
@pytest.mark.filterwarnings("ignore")
@pytest.mark.parametrize("is_entered", [True, False])
def test_a_client_of_fastapi_has_one_loop_only_in_its_with_block(is_entered):
    from fastapi import FastAPI
    from fastapi.testclient import TestClient

    app = FastAPI()
    app.post("/")(blocking)

    def test(sim):
        client = TestClient(app)
        with client if is_entered else nullcontext():
            sim.together(*[lambda: client.post("/")] * 2)

    assert ("could not overlap" in passes(test, runs=1)) == is_entered
