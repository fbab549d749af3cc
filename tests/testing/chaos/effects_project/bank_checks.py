"""The tests of bank.py. A run selects them by their classes."""

import itertools
import os
import queue
import sqlite3
import subprocess
import threading
import warnings
from contextlib import closing
from unittest import mock

import bank
import boto3
import pytest
from tables import table as definition

pytestmark = pytest.mark.dynamodb(tables=[definition("accounts")])

runs = itertools.count()
exits = itertools.count()


@pytest.fixture
def table(dynamodb_url):
    table = boto3.resource("dynamodb").Table("accounts")
    table.put_item(Item={"id": "a", "n": 1, "phase": "open"})
    return table


@pytest.fixture
def database(tmp_path):
    with closing(sqlite3.connect(tmp_path / "own.db")) as database:
        yield database


class TestVerdicts:
    def test_close(self, table):
        bank.close(table, "a")

    def test_freeze(self, table, monkeypatch):
        monkeypatch.setattr(subprocess, "run", mock.Mock())
        bank.freeze(table, "a")

    def test_a_patch_that_has_ended(self, table):
        with mock.patch("subprocess.run"):
            bank.freeze(table, "a")
        table.put_item(Item={"id": "a", "phase": "open"})
        bank.close_under_a_lock(table, "a")

    def test_database_lock(self, table, database):
        bank.add_under_a_database_lock(table, "a", database)

    def test_page(self, table, database):
        bank.page(table, database)

    def test_page_as_a_response(self, table, database):
        bank.page_as_a_response(table, database)

    def test_page_or_reject(self, table, database):
        with pytest.raises(LookupError):
            bank.page_or_reject(table, database)

    def test_queue(self, table):
        jobs = queue.Queue()
        jobs.put("a")
        bank.work(table, jobs)

    def test_passes_only_once(self, table):
        assert next(runs) == 0, "it has run before"
        bank.read(table, "a")


class TestLeaks:
    def test_with_the_first_environment(self, table):
        bank.deposit(table, os.environ.get("ACCOUNT", "a") if os.path.exists("bank.py") else "elsewhere")

    def test_that_leaks(self, tmp_path):
        os.environ["ACCOUNT"] = "missing"
        os.chdir(tmp_path)


class TestEnds:
    def test_semaphore(self, table):
        bank.with_a_permit(table, threading.Semaphore(1))

    def test_afterward(self, table):
        bank.deposit(table, "a")


class TestDeath:
    def test_heartbeat(self, table):
        bank.heartbeat(table)

    def test_broken(self, table):
        assert not bank.save(table)


class TestExit:
    def test_failing(self, table):
        bank.deposit(table, "a")
        raise LookupError("its own failure")

    def test_exit(self, table):
        if next(exits):
            pytest.exit("enough", returncode=0)
        bank.save(table)


class TestReports:
    @pytest.mark.filterwarnings("always:the bank")
    def test_save(self, table, record_testsuite_property):
        record_testsuite_property("build", "7")
        warnings.warn("the bank closes early", stacklevel=1)
        assert bank.save(table)


class TestReplays:
    @pytest.mark.parametrize("name", ["appraise", "upgrade"])
    def test_levels(self, table, name):
        table.put_item(Item={"id": "b", "level": 1})
        getattr(bank, name)(table, "b")

    @pytest.mark.parametrize(("name", "step"), [("ship", "paid"), ("withdraw", "draft")])
    def test_steps(self, table, name, step):
        table.put_item(Item={"id": "c", "step": step})
        getattr(bank, name)(table, "c")

    def test_an_item_that_only_this_test_has(self, table):
        table.put_item(Item={"id": "other", "phase": "open"})
        bank.check_and_stamp(table, "other", "b")
