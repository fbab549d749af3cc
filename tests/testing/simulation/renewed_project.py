"""Simulated tests whose fixtures have threads or state. All of them pass. `test_renewed_fixtures.py` runs them."""

import functools
import http.server
import socket
import sqlite3
import threading
import unittest
import uuid
from unittest import mock

import boto3
import pytest
from anyio.from_thread import start_blocking_portal
from moto import mock_aws

from trinamo.testing import simulate

SEATS = {
    "TableName": "seats",
    "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "S"}],
    "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
    "BillingMode": "PAY_PER_REQUEST",
}
session = boto3.Session(region_name="us-east-1")
sent = []


def created(name="seats"):
    return session.resource("dynamodb").create_table(**{**SEATS, "TableName": name})


def book(seats, id_="1a"):
    seats.put_item(Item={"id": id_})


@functools.cache
def tickets():
    return [1]


@pytest.fixture
def seats():
    with mock_aws():
        yield created()


@pytest.fixture
def portal():
    with start_blocking_portal() as opened:
        yield opened


@pytest.fixture
def guest(portal, seats):
    portal.call(lambda: seats.put_item(Item={"id": "guest"}, ConditionExpression="attribute_not_exists(id)"))
    return portal


@pytest.fixture
def database():
    connection = sqlite3.connect(":memory:", check_same_thread=False)
    yield connection
    assert connection.execute("select count(*) from bookings").fetchone() == (0,)
    connection.close()


@simulate(runs=3)
def test_a_library_object_and_the_globals_are_new(sim, seats, database):
    database.execute("create table bookings (id)")
    sent.append(tickets().pop())
    sim.together(lambda: book(seats))
    assert sent == [1]


@simulate(faults=["kill"], runs=5)
def test_a_thread_takes_part_with_the_fixtures_that_need_it(sim, guest, seats, database):
    database.execute("create table bookings (id)")
    assert seats.scan()["Items"] == [{"id": "guest"}]
    sim.together(lambda: guest.call(book, seats))


@pytest.fixture
def everything():
    with mock_aws(), start_blocking_portal() as opened:
        yield functools.partial(opened.call, book, created())


@simulate(runs=3)
def test_one_fixture_with_a_mock_a_table_and_a_thread(sim, everything):
    sim.together(everything)


@mock.patch("smtplib.SMTP")
@simulate(tables=[SEATS], runs=3)
def test_another_decorator(smtp, sim, portal):
    sim.together(lambda: portal.call(book, session.resource("dynamodb").Table("seats")), smtp)
    smtp.assert_called_once()


@pytest.fixture
def named_at_random():
    with mock_aws():
        book(table := created(uuid.uuid4().hex), id_ := uuid.uuid4().hex)
        yield table, id_


@simulate(runs=3)
def test_new_names_and_ids(sim, named_at_random):
    table, id_ = named_at_random
    assert table.scan()["Items"] == [{"id": id_}]
    sim.together(lambda: book(table))


@pytest.fixture
def _server():
    with http.server.HTTPServer(("127.0.0.1", 0), http.server.BaseHTTPRequestHandler) as server:
        threading.Thread(target=server.serve_forever).start()
        yield
        server.shutdown()


@pytest.mark.usefixtures("_server")
@simulate(runs=3)
def test_a_server_stays_outside(sim, seats):
    sim.together(lambda: book(seats))


@pytest.fixture(scope="module")
def listener():
    with socket.create_server(("127.0.0.1", 0)) as opened:
        yield opened


@pytest.fixture
def _connected(listener):
    ended = threading.Event()
    with socket.create_connection(listener.getsockname()):
        threading.Thread(target=ended.wait).start()
        yield
        ended.set()


@pytest.mark.usefixtures("_connected")
@simulate(runs=3)
def test_a_fixture_that_needs_the_network_stays_outside(sim, seats):
    sim.together(lambda: book(seats))


@pytest.fixture
def in_cluster(dynamodb_url):
    return created()


@simulate(runs=3)
def test_the_cluster_of_a_fixture(sim, in_cluster, portal):
    sim.together(lambda: portal.call(book, in_cluster))


class TestInsideWiderMock:
    @pytest.fixture(scope="class")
    @staticmethod
    def aws():
        with mock_aws():
            yield

    @pytest.fixture(autouse=True)
    def _never_deleted(self, aws):
        self.seats = created()

    @simulate(runs=3)
    def test_it(self, sim):
        sim.together(lambda: book(self.seats))


@mock_aws
class TestWithSetUp(unittest.TestCase):
    def setUp(self):
        self.seats, self.mail = created(), mock.Mock()

    @classmethod
    def tearDownClass(cls):
        assert not isinstance(http.server.test, mock.Mock)

    @simulate(runs=3)
    def test_it(self, sim):
        self.enterContext(mock.patch("http.server.test"))
        sim.together(lambda: book(self.seats), self.mail)
        self.mail.assert_called_once()
