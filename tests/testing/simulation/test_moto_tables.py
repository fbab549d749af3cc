"""The runs start with the tables of moto's server, and with those that only moto would accept."""

import boto3
import pytest
from moto import mock_aws
from moto.dynamodb.models import dynamodb_backends
from moto.server import ThreadedMotoServer

from testing.simulation.support import ITEMS, NOWHERE, add, fails, passes, read
from testing.simulation.test_clients import Counter

pytestmark = pytest.mark.slow


def counts(sim):
    sim.together(add)
    assert read("counter")["n"] == 8


def test_the_tables_of_a_server_count_while_it_runs():
    server = ThreadedMotoServer(ip_address="127.0.0.1", port=0, verbose=False)
    server.start()
    try:
        url = f"http://127.0.0.1:{server.get_host_and_port()[1]}"
        db = boto3.Session().resource("dynamodb", **NOWHERE | {"endpoint_url": url})
        db.create_table(**ITEMS).put_item(Item={"id": "counter", "n": 7})
        passes(counts, tables=[], runs=1)
    finally:
        server.stop()
    try:
        assert "table, run pytest with --trinamo" in fails(
            counts, Exception, tables=[], runs=1, fixtures=True
        )
    finally:
        dynamodb_backends.reset()


def test_a_table_of_pynamodb_needs_no_capacity():
    class Plain(Counter):
        _connection = None  # otherwise it inherits the one that another test has opened

        class Meta:
            table_name, region = "items", "us-east-1"
            aws_access_key_id = aws_secret_access_key = "a"

    with mock_aws():
        Plain.create_table()
        Plain("counter", n=7).save()
        passes(counts, tables=[], runs=1)
