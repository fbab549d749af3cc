"""Tests for `--trinamo` inside one mock of moto."""

from concurrent.futures import ThreadPoolExecutor
from threading import Event

import boto3
import pytest
from moto import mock_aws
from tables import ids, put, table

DB = boto3.client("dynamodb", "us-east-1")
LOCAL = boto3.client("dynamodb", "us-east-1", endpoint_url="http://localhost:8000")


@pytest.fixture(scope="module", autouse=True)
def aws():
    with mock_aws():
        yield


@pytest.mark.dynamodb(tables=[table("countries")])
class TestCountries:
    @classmethod
    def setup_class(cls):
        put(DB, "countries", "DE")

    @pytest.mark.parametrize("id_", ["FR", "JP"])
    def test_a_copy(self, id_):
        put(DB, "countries", id_)
        assert ids(DB, "countries") == ["DE", id_]


def test_a_request_that_is_under_way_stays_on_its_side():
    for client in DB, LOCAL:
        client.create_table(**table("orders"))
    is_routed, is_overtaken = Event(), Event()

    def hold(**_):
        is_routed.set()
        is_overtaken.wait(0.5)  # the other request must not end first, so nothing else can end this wait

    LOCAL.meta.events.register("before-sign.dynamodb.PutItem", hold)
    with ThreadPoolExecutor(1) as pool:
        held = pool.submit(put, LOCAL, "orders", "local")
        is_routed.wait()
        put(DB, "orders", "on moto")
        is_overtaken.set()
        held.result()
    assert (ids(DB, "orders"), ids(LOCAL, "orders")) == (["on moto"], ["local"])
