"""Simulated tests whose fixtures depend on their order or their thread. `test_renewed_fixtures.py` runs them."""

import logging
import os
import signal
import sys
import threading
from contextlib import suppress
from types import SimpleNamespace
from unittest import mock

import boto3
import pytest
from anyio.from_thread import start_blocking_portal
from botocore.exceptions import ClientError
from moto import mock_aws
from moto.server import ThreadedMotoServer
from renewed_project import SEATS, _connected, book, created, listener, seats, session  # noqa: F401

from trinamo.testing import simulate
from trinamo.testing.patches.moto import active_moto

uses_seats = pytest.mark.usefixtures("seats")


def table():
    return session.resource("dynamodb").Table("seats")


@pytest.fixture
def web():
    with mock_aws(), start_blocking_portal() as opened:
        with suppress(ClientError):  # as in the lifespan of an application
            created()
        yield opened


@pytest.fixture
def _booked():
    book(table(), "booked")


@simulate(runs=2)
def test_a_later_fixture_relies_on_the_order(sim, web, _booked, tmp_path):  # noqa: PT019
    assert table().scan()["Count"] == 1
    sim.together(lambda: web.call(book, table()))


@uses_seats
@simulate(runs=2)
def test_a_table_that_the_application_would_create_keeps_its_items(sim, _booked, web):  # noqa: PT019
    sim.together(lambda: web.call(book, table()))


@pytest.fixture
def _daemon():
    ended, handler = threading.Event(), signal.signal(signal.SIGINT, signal.SIG_IGN)
    threading.Thread(target=ended.wait).start()
    yield
    ended.set()
    signal.signal(signal.SIGINT, handler)


@pytest.mark.usefixtures("seats", "_daemon")
@simulate(runs=2)
def test_a_fixture_that_needs_the_main_thread(sim):
    sim.together(lambda: book(table()))


@pytest.mark.usefixtures("seats", "_connected")
@simulate(faults=["kill"])
def test_a_bug_beside_a_thread_that_stays_outside(sim):
    assert sim.together(lambda: book(table())).confirmed, "the real bug"


@uses_seats
@simulate(runs=2)
def test_the_log_is_of_one_run(sim, caplog):
    sim.together(lambda: (book(table()), logging.getLogger().warning("booked")))
    assert caplog.messages == ["booked"]
    assert caplog.text.count("booked") == 1


@pytest.fixture
def _outer():
    assert "STAGE_OF_SEATS" not in os.environ
    with mock.patch.dict(os.environ, STAGE_OF_SEATS="outer"):
        yield


@pytest.fixture
def _inner():
    with mock.patch.dict(os.environ, STAGE_OF_SEATS="inner"):
        yield


@pytest.mark.usefixtures("_outer", "_inner")
@simulate(fixtures=True, runs=1)
def test_the_last_fixture_is_torn_down_first(sim):
    pass


@pytest.fixture
def checks(monkeypatch):
    """The part of pytest-check that records failures."""
    failures = []
    log = SimpleNamespace(get_failures=failures.copy, clear_failures=failures.clear)
    monkeypatch.setitem(sys.modules, "pytest_check.check_log", log)
    return failures.append


@simulate(faults=["kill"])
def test_a_soft_failure_ends_the_search(sim, checks, seats):  # noqa: F811
    if not sim.together(lambda: book(seats)).confirmed:
        checks("the failed check")


class TestInsideWiderServer:
    @pytest.fixture(scope="class")
    @staticmethod
    def url():
        assert active_moto() is None, "an earlier fixture was not torn down"
        server = ThreadedMotoServer(ip_address="127.0.0.1", port=0, verbose=False)
        server.start()
        yield f"http://127.0.0.1:{server.get_host_and_port()[1]}"
        server.stop()

    @pytest.fixture
    def never_deleted(self, url):
        return boto3.resource("dynamodb", endpoint_url=url).create_table(**SEATS)

    @simulate(runs=2)
    def test_it(self, sim, never_deleted):
        sim.together(lambda: book(never_deleted))
