"""The faults of one test do not change how a shared client retries in the next."""

import pytest

from testing.fresh_project import pytest_run, python_run, write

pytestmark = pytest.mark.slow

CLIENTS = """
import asyncio, boto3, pytest
from aiobotocore.session import get_session
from botocore.config import Config
from botocore.exceptions import ClientError
from botocore.retries.standard import ExponentialBackoff
from tables import put, table

ExponentialBackoff.delay_amount = lambda *_: 0

def settings(mode):
    return {"region_name": "us-east-1", "config": Config(retries={"mode": mode, "total_max_attempts": 200})}

def retries(send):
    with pytest.raises(ClientError) as failure:
        send()
    return failure.value.response["ResponseMetadata"]["RetryAttempts"]
"""
TESTS = """
import aiobotocore.retries.bucket, botocore.retries.bucket
from clients import *

pytestmark = pytest.mark.dynamodb(tables=[table("notes")])

@pytest.fixture(scope="module", params=["botocore", "aiobotocore"])
def send(request):
    if request.param == "botocore":
        client = boto3.client("dynamodb", **settings("adaptive"))
        yield lambda: put(client, "notes")
        return
    with asyncio.Runner() as runner:
        client = runner.run(get_session().create_client("dynamodb", **settings("adaptive")).__aenter__())
        yield lambda: runner.run(put(client, "notes"))
        runner.run(client.close())

@pytest.mark.parametrize("turn", range(2))
def test_quota(send, dynamodb_faults, turn):
    dynamodb_faults.fail_before()
    assert retries(send) > 30
    assert retries(send) == 0

@pytest.mark.parametrize("turn", range(2))
def test_rate_limiter(send, dynamodb_faults, monkeypatch, turn):
    waits = []
    async def wait(bucket):
        waits.append(bucket)
    monkeypatch.setattr(botocore.retries.bucket.TokenBucket, "acquire", lambda bucket: waits.append(bucket))
    monkeypatch.setattr(aiobotocore.retries.bucket.AsyncTokenBucket, "acquire", wait)
    dynamodb_faults.throttle(count=1)
    send()
    send()
    assert len(waits) == 2
"""
MOCKS = """
from clients import *
from trinamo.testing import mock_dynamodb

client = boto3.client("dynamodb", **settings("standard"))
for _ in range(2):
    with mock_dynamodb(tables=[table("notes")]) as cluster:
        cluster.faults.fail_before()
        print(retries(lambda: put(client, "notes")) > 30)
"""
RATES = """
import itertools
from botocore.retries.bucket import Clock, TokenBucket
from clients import *
from trinamo.testing import mock_dynamodb

rates, ticks = [], itertools.count(step=0.01)
Clock.current_time = lambda _: next(ticks)
TokenBucket.acquire = lambda bucket: rates.append(bucket.max_rate)
client = boto3.client("dynamodb", **settings("adaptive"))
for requests in 60, 0:
    with mock_dynamodb() as cluster:
        for _ in range(requests):
            client.list_tables()
        cluster.faults.throttle(count=1)
        client.create_table(**table("notes"))
        put(client, "notes")
    print(rates.pop() > 5)
"""
MOCKED_EVENTS = """
from unittest.mock import Mock

events = client.meta.events
client.meta.events = Mock(emit=events.emit, emit_until_response=events.emit_until_response)
with mock_dynamodb():
    print(client.list_tables()["TableNames"])
"""


def test_each_test_has_its_own_quota_and_rate_limiter(tmp_path):
    write(tmp_path, {"clients.py": CLIENTS, "test_app.py": TESTS})
    output = pytest_run(tmp_path, "-o", "trio_mode=false", AWS_ACCESS_KEY_ID="a", AWS_SECRET_ACCESS_KEY="a")
    assert "8 passed" in output, output


def test_each_mock_has_its_own_quota_without_pytest(tmp_path):
    write(tmp_path, {"clients.py": CLIENTS, "mocks.py": MOCKS})
    assert python_run(tmp_path, "mocks.py").split() == ["True", "True"]


def test_a_rate_limiter_keeps_its_measured_rate_for_the_next_throttle(tmp_path):
    write(tmp_path, {"clients.py": CLIENTS, "rates.py": RATES})
    assert python_run(tmp_path, "rates.py").split() == ["True", "True"]


def test_a_test_may_mock_the_events_of_a_shared_client(tmp_path):
    write(tmp_path, {"clients.py": CLIENTS, "mocks.py": MOCKS + MOCKED_EVENTS})
    assert python_run(tmp_path, "mocks.py").split() == ["True", "True", "[]"]
