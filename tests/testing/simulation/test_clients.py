"""Unedited clients reach the simulated cluster, with their own retries and timeouts."""

import asyncio
import os
import signal
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import anyio
import boto3
import pytest
import trio
from pynamodb.attributes import NumberAttribute, UnicodeAttribute
from pynamodb.models import Model

from testing.simulation.support import NOWHERE, Runner, add, fails, passes, plan_in, read, table
from trinamo.client import Add, OutcomeUnknown, connect
from trinamo.testing import SimulationStopped, cluster_in_thread

pytestmark = pytest.mark.slow


class Counter(Model):
    class Meta:
        table_name, host, region = "items", NOWHERE["endpoint_url"], "eu-west-1"
        aws_access_key_id = aws_secret_access_key = "a"

    id = UnicodeAttribute(hash_key=True)
    n = NumberAttribute(null=True)


def with_pynamodb():
    Counter("counter").update(actions=[Counter.n.add(1)])


async def with_aiobotocore(**config):
    from aiobotocore.config import AioConfig  # tools/test-newest also runs without aiobotocore
    from aiobotocore.session import get_session

    asyncio.get_running_loop()  # a coroutine that names neither library follows its module, which uses Trio
    async with get_session().create_client("dynamodb", config=AioConfig(**config), **NOWHERE) as client:
        await client.update_item(
            TableName="items",
            Key={"id": {"S": "counter"}},
            UpdateExpression="ADD n :one",
            ExpressionAttributeValues={":one": {"N": "1"}},
        )


@pytest.mark.parametrize("work", [with_pynamodb, with_aiobotocore])
def test_an_sdk_retries_as_it_does_on_aws(work):
    def test(sim):
        sim.together(work)
        assert read("counter")["n"] == 1

    report = fails(test, faults=["lost_answer"])
    assert plan_in(report) == "A1:lost_answer"
    assert "test_clients.py:" in report


def test_an_old_aiobotocore_stops_the_run(monkeypatch):
    monkeypatch.setattr("aiobotocore.__version__", "1.3.0")
    report = fails(lambda sim: sim.together(with_aiobotocore), SimulationStopped)
    assert "does not support aiobotocore 1.3.0: install aiobotocore 2.6 or later" in report


def test_aiobotocore_retries_after_its_read_timeout():
    def test(sim):
        sim.together(lambda: with_aiobotocore(read_timeout=1))
        assert read("counter")["n"] == 2

    passes(test, Runner("A1:hold"))


@pytest.mark.parametrize("target", ["http://127.0.0.1:0", "tcp://127.0.0.1:0", "aws://xx-nowhere-1", None])
@pytest.mark.parametrize("token", ["A1:lost_answer", "A1:hold"])
def test_our_client_reaches_the_simulation_with_any_target(target, token):
    def test(sim):
        async def work():
            async with connect(target or sim, timeout_s=5) as db:
                await db.table("items").update({"id": "counter"}, Add("n", 1))

        [caller] = sim.together(work)
        assert isinstance(caller.error, OutcomeUnknown)
        assert read("counter")["n"] == 1

    passes(test, Runner(token))


@pytest.mark.parametrize("library", [trio, anyio])
def test_a_request_outlives_its_canceled_task(library):
    def test(sim):
        async def work():
            async with connect(sim.url) as db:
                with library.move_on_after(1) as scope:
                    await db.table("items").put({"id": "late"})
                return scope.cancelled_caught

        assert sim.together(work)[0].result
        assert read("late")

    passes(test, Runner("A1:hold"))


def test_no_request_reaches_the_endpoint_of_its_client():
    with cluster_in_thread() as real, ThreadPoolExecutor(1) as pool:
        client = boto3.Session().client("dynamodb", **NOWHERE | {"endpoint_url": real.url})
        go, errors = threading.Event(), []

        def send_from_outside():
            go.wait()
            try:
                client.list_tables()
            except RuntimeError as error:
                errors.append(str(error))

        sent = pool.submit(send_from_outside)

        def test(sim):
            assert client.list_tables()["TableNames"] == ["items"]
            go.set()
            while not sent.done():
                client.list_tables()

        passes(test, runs=1)
        assert "start threads and thread pools in the test or in a caller" in errors[0]
        assert client.list_tables()["TableNames"] == []


def test_another_service_stops_the_run():
    s3 = boto3.Session().client("s3", **NOWHERE)
    assert "A connects to 127.0.0.1" in fails(lambda sim: sim.together(s3.list_buckets), SimulationStopped)


def test_no_thread_and_no_virtual_time_outlives_a_test():
    def test(sim):
        sim.together(lambda: threading.Thread(target=time.sleep, args=[1e6]).start(), add)
        assert table.scan()["Count"] <= 1

    threads, before = set(threading.enumerate()), time.time()
    passes(test, runs=3)
    assert set(threading.enumerate()) <= threads
    assert time.time() >= before


def test_a_client_needs_no_region_and_the_environment_is_restored(monkeypatch):
    for name in [each for each in os.environ if each.startswith("AWS_")]:
        monkeypatch.delenv(name)
    monkeypatch.setenv("AWS_CONFIG_FILE", os.devnull)
    monkeypatch.setenv("AWS_EC2_METADATA_DISABLED", "true")
    before = dict(os.environ)
    passes(
        lambda sim: boto3.Session().client("dynamodb", endpoint_url=NOWHERE["endpoint_url"]).list_tables(),
        runs=1,
    )
    assert os.environ == before


def test_ctrl_c_during_the_end_of_a_run_leaves_no_thread():
    def interrupt_at_the_end():
        try:
            time.sleep(1e6)
        finally:
            signal.pthread_kill(threading.main_thread().ident, signal.SIGINT)

    def test(sim):
        threading.Thread(target=time.sleep, args=[1e6], daemon=True).start()
        threading.Thread(target=interrupt_at_the_end, daemon=True).start()
        time.sleep(1)

    threads, handler = set(threading.enumerate()), signal.signal(signal.SIGINT, signal.default_int_handler)
    try:
        fails(test, KeyboardInterrupt)
    finally:
        signal.signal(signal.SIGINT, handler)
    assert set(threading.enumerate()) <= threads


def test_ctrl_c_just_after_the_end_of_a_thread_does_not_give_it_another_turn():
    joins = []

    class Interrupted(threading.Thread):
        def join(self, timeout=None):
            joins.append(self)
            if len(joins) == 1:
                raise KeyboardInterrupt
            super().join(timeout)

    fails(lambda sim: (Interrupted().start(), time.sleep(1)), KeyboardInterrupt)
    assert len(joins) == 2, "the driver has waited for the thread until it gave it up"
