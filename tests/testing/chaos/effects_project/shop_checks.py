"""The tests of shop.py."""

import threading
from pathlib import Path

import boto3
import pytest
from moto import mock_aws
from tables import table as definition

import shop


@pytest.fixture
def table():
    with mock_aws():
        table = boto3.resource("dynamodb", "us-east-1").create_table(**definition("things"))
        table.wait_until_exists(WaiterConfig={"Delay": 0.05, "MaxAttempts": 200})  # for realistic mode
        table.put_item(Item={"id": "a", "n": 1})
        yield table


def test_remove_users(table):
    shop.remove_users(table, [7])


@pytest.mark.parametrize("name", ["pay", "pay_on_an_open_connection", "note_a_row", "cancel"])
def test_call(table, name):
    getattr(shop, name)(table, "a")


def test_export(table):
    with Path("export.txt").open("w") as file:
        shop.export(table, "a", file)


@pytest.fixture
def postman():
    thread = shop.start_postman()
    yield
    shop.letters.put(None)
    thread.join()


def test_deliver(table, postman):
    shop.deliver(table, "a")


def test_own_resources(table, tmp_path):
    s3 = boto3.client("s3", "us-east-1")
    s3.create_bucket(Bucket="receipts")
    shop.with_own_resources(table, "a", tmp_path, s3)


def test_before_an_effect(table):
    shop.before_an_effect(table, "a")
    shop.post("/second")


def test_between_effects(table):
    shop.post("/first")
    shop.between_effects(table, "a")
    shop.post("/last")


def test_after_an_effect(table):
    shop.post("/twice")
    shop.after_an_effect(table, "a")


def test_comment(table):
    shop.with_a_comment(table, "a")


@pytest.mark.dynamodb_chaos(allow_effects=True)
def test_marker(table):
    shop.notify_all(table, [7])


@pytest.fixture
def flushed():
    shop.outbox.clear()
    yield
    shop.flush()


def test_a_buffer_that_a_fixture_flushes(table, flushed):
    shop.remind(table, "a")


def test_a_buffer_that_is_flushed_when_it_is_full(table):
    shop.outbox.clear()
    shop.post("/twice")
    shop.remind_again(table, "a")
    if len(shop.outbox) > 1:
        shop.flush()


@pytest.fixture
def inbox():
    Path("inbox.txt").touch(exist_ok=False)


def test_a_call_that_removes_what_a_fixture_has_made(table, inbox):
    shop.read(table, "a")
    shop.consume("inbox.txt")


def test_a_thread_that_ends_after_an_effect(table):
    threading.Thread(target=(done := threading.Event()).wait).start()
    shop.add(table, "a")
    shop.post("/stop")
    done.set()


@pytest.fixture
def settings():
    Path("settings.txt").write_text("for this test")
    yield
    Path("settings.txt").unlink()


def test_a_fixture_with_files(table, settings):
    shop.beside_files(table, "a")
