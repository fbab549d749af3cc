"""A project in eu-west-1 lives with one data directory for weeks, as the README starts it."""

import shlex
import subprocess
import time
from contextlib import closing, suppress
from pathlib import Path

import boto3
import pytest

from cli.calls import output_of, run_in_process
from cli.serve.test_dev import error_of
from dynamodb.support.server import DEV, command, serving, wait_until
from server.test_initial_changes import EU, TTL, US, template
from server.test_project_load import unnamed, write

pytestmark = pytest.mark.slow

DATA = "--data", ".trinamo"
PROJECT = "--init", "infra", *DATA
COUNT = 3_000  # the load must still run when the test has seen its beginning


def book(number, shelf="fiction"):
    return {"pk": {"S": f"book-{number:05}"}, "shelf": {"S": shelf}, "price": {"N": str(number)}}


def write_seed(items):
    write("infra/seed.json", {"books": [{"PutRequest": {"Item": item}} for item in items]})


def connect(server, region=EU):
    keys = {"aws_access_key_id": "any", "aws_secret_access_key": "any"}
    return closing(boto3.client("dynamodb", region, endpoint_url=server.url, **keys))


def scan(db, table, **more):
    pages = db.get_paginator("scan").paginate(TableName=table, **more)
    return sorted((item for page in pages for item in page["Items"]), key=lambda item: item["pk"]["S"])


def is_on_disk(text):
    for file in Path(".trinamo/n1").rglob("*"):
        with suppress(OSError):  # a directory, or a file that the engine has removed
            if text in file.read_bytes():
                return True
    return False


def without_region(server, *arguments, status=0):
    """Run a command in another terminal."""
    with pytest.MonkeyPatch.context() as patch:
        patch.delenv("AWS_REGION", raising=False)
        patch.setenv("TRINAMO_URL", server.url)
        ended = run_in_process(*arguments)
    assert ended.status == status, ended
    return ended


@pytest.fixture(autouse=True)
def _terminal(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.delenv("AWS_DEFAULT_REGION", raising=False)
    monkeypatch.setenv("AWS_REGION", EU)


@pytest.mark.parametrize(
    "engine",
    [pytest.param("rocksdb", marks=pytest.mark.rocksdb), pytest.param("portable", marks=pytest.mark.soak)],
)
def test_every_item_lives_through_the_weeks_of_a_project(browser, monkeypatch, engine):
    monkeypatch.setenv("TRINAMO_STORAGE_ENGINE", engine)
    books = [book(number) for number in range(COUNT)]
    order = {"pk": {"S": "order-1"}, "customer": {"S": "ada"}}
    write("infra/library.json", template(TableName="books", **TTL))
    write("infra/orders.json", unnamed("customer"))

    # A seed item is wrong.
    write_seed([*(book(number, "draft") for number in range(30)), book(30) | {"price": {"N": "1,5"}}])
    assert "item 31, attribute price" in error_of("--port", "0", *PROJECT)

    # The corrected load is killed, and the user works with what is there.
    write_seed(books)
    with subprocess.Popen(command(*DEV, *PROJECT)) as process:
        try:
            wait_until(lambda: is_on_disk(b"book-00100"), "the load has begun", 60)
        finally:
            process.kill()
    with serving(*DATA) as server, connect(server) as db:
        assert "table books in eu-west-1 is incomplete" in server.complaints()
        assert 50 < len(scan(db, "books")) < COUNT
        for number in 1, COUNT - 1:
            books[number] = book(number, "lent")
            db.put_item(TableName="books", Item=books[number])
        db.delete_item(TableName="books", Key={"pk": books.pop(2)["pk"]})

    with serving(*PROJECT, "--processes") as server, connect(server) as db:
        assert server.complaints().count("completed the interrupted load of table books in eu-west-1") == 1
        assert scan(db, "books") == books
        db.put_item(TableName="Tab", Item=order)
        without_region(server, "clock", "--advance", "21d")

    # The templates change: a new GSI, and a new stack with the logical ID of the orders.
    write("infra/orders.json", unnamed("customer", "day"))
    write("infra/accounts.json", unnamed("email"))
    with serving(*PROJECT, "--update-tables", "--processes") as server, connect(server) as db:
        assert (scan(db, "Tab", IndexName="by-day"), scan(db, "accounts-Tab")) == ([], [])
        [note] = [line for line in server.complaints().splitlines() if "TTL deletes items 21d early" in line]
        books[0] = book(0, "future")
        db.put_item(TableName="books", Item=books[0])
        output_of(*shlex.split(note.partition("run: trinamo ")[2]))
        books[0] = book(0, "reserved") | {"ends": {"N": str(int(time.time()) + 86_400)}}
        db.transact_write_items(TransactItems=[{"Put": {"TableName": "books", "Item": books[0]}}])

    Path("infra/accounts.json").unlink()
    with serving(*PROJECT) as server:
        assert "table accounts-Tab in eu-west-1 is no longer declared" in server.complaints()
        assert "clock" not in server.complaints()
        server.change("clock", advance="1h")  # it deletes all expired items
        server.kill()

    # A terminal without a Region starts the server.
    monkeypatch.delenv("AWS_REGION")
    with serving(*DATA) as server, connect(server) as db, connect(server, US) as default:
        assert "the clock is 1h ahead" in server.complaints()
        assert scan(db, "books") == books
        assert scan(db, "Tab", IndexName="by-customer") == [order]
        assert scan(default, "books") == books
        assert "order-1" in without_region(server, "export", "Tab", "-").stdout
        browser.open(f"{server.url}/#/tables/Tab")
        browser.wait_for("order-1")
        browser.open(f"{server.url}/#/cluster")
        browser.wait_for("ahead")
        browser.click("Set back")
        browser.wait_for("real time again")
        assert server.view("clock") == {"offset_s": 0}


def test_a_command_without_a_region_does_not_choose_between_two_tables():
    write("stack.json", template())
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("AWS_REGION", US)
        with serving("--init", "stack.json", *DATA):
            pass  # the directory now has a separate table there, as those of 0.7.0 have
    with (
        serving("--init", "stack.json", *DATA) as server,
        connect(server) as db,
        connect(server, US) as default,
    ):
        assert server.view("home") == {"region": EU, "separate_regions": [EU]}
        db.put_item(TableName="tab", Item=book(1))
        named = without_region(server, "export", "tab", "-", "--region", US)
        assert (named.stdout, named.stderr) == ("", "")
        without_region(server, "export", "tab", "out.jsonl", "--region", EU)
        for words in "import tab out.jsonl", "export tab out.jsonl", "scan tab", "table delete tab":
            assert "add --region eu-west-1" in without_region(server, *words.split(), status=2).stderr
        for words in "table list", "backup list":
            assert without_region(server, *words.split()).stderr.count("add --region eu-west-1") == 1
        assert without_region(server, "table", "create", "own", "id").stderr == ""
        assert scan(default, "tab") == []
        assert "book-00001" in Path("out.jsonl").read_text(encoding="utf-8")
        copied = without_region(server, "copy", server.url, server.url, "--target-region", "us-west-2")
        assert "add --source-region eu-west-1" in copied.stderr
        server.change("reset", region=US)
        db.update_table(TableName="tab", ReplicaUpdates=[{"Create": {"RegionName": US}}])
        assert without_region(server, "scan", "tab").stderr == ""  # a replica has all items
