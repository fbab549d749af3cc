"""Chaos sees the calls and side effects inside the SDK, and those of garbage, which it collects rarely."""

import gc
import re
import sqlite3
import weakref
from contextlib import closing

import pytest

from testing.chaos.chaos_runs import run
from testing.fresh_project import write
from trinamo.base.collector import RARE_OBJECTS, collecting_at_end

pytestmark = pytest.mark.slow

APP = """
import os
import sqlite3

import boto3
import botocore.session
from botocore.credentials import CredentialProvider, Credentials

audit = sqlite3.connect("audit.db", check_same_thread=False, isolation_level=None)
plain = boto3.client("dynamodb", "us-east-1")
KEY = {"TableName": "counts", "Key": {"id": {"S": "a"}}}


def add_one(client):
    count = int(client.get_item(**KEY, ConsistentRead=True)["Item"]["n"]["N"])
    client.put_item(TableName="counts", Item=KEY["Key"] | {"n": {"N": str(count + 1)}})


def audited_at(event, name):
    session = boto3.Session(region_name="us-east-1")
    session.events.register(event, lambda **_: audit.execute("insert into log values (?)", [name]) and None)
    return session


def at_client():
    add_one(audited_at("creating-client-class", "at_client").client("dynamodb"))


def at_resource():
    audited_at("creating-resource-class", "at_resource").resource("dynamodb")
    add_one(plain)


def at_request():
    add_one(audited_at("after-call.dynamodb.PutItem", "at_request").client("dynamodb"))


class Provider(CredentialProvider):
    METHOD = CANONICAL_NAME = "own"

    def __init__(self, work):
        self.work = work

    def load(self):
        self.work()
        return Credentials("testing", "testing")


def client_with(provider):
    session = botocore.session.get_session()
    session.get_component("credential_provider").insert_before("env", provider)
    return session.create_client("dynamodb", "us-east-1")


def at_credentials():
    add_one(client_with(Provider(lambda: audit.execute("insert into log values ('at_credentials')"))))


class CountingProvider(Provider):
    def load(self):
        add_one(plain)
        return Credentials("testing", "testing")


def after_a_client():
    add_one(boto3.client("dynamodb", "us-east-1"))


class Lock:
    def __init__(self):
        self.itself = self

    def __del__(self):
        os.remove("lock.txt")


def with_garbage():
    page = plain.scan(TableName="counts", ConsistentRead=True)
    if "LastEvaluatedKey" in page:  # only chaos gets here
        Lock()
"""
TESTS = """
import boto3
import pytest
from moto import mock_aws

import app
from tables import table


@pytest.fixture(autouse=True)
def counts():
    with mock_aws():
        app.plain.create_table(**table("counts"))
        for each in "abc":
            app.plain.put_item(TableName="counts", Item={"id": {"S": each}, "n": {"N": "1"}})
        yield


@pytest.mark.parametrize("name", ["at_client", "at_resource", "at_request", "at_credentials"])
def test_audited(name):
    getattr(app, name)()


def test_provider():
    session = boto3.Session()._session
    session.get_component("credential_provider").insert_before("env", app.CountingProvider(None))
    session.create_client("dynamodb", "us-east-1")


def test_after_the_setup():
    with mock_aws():
        boto3.resource("dynamodb", "us-east-1").Table("counts")
        with pytest.raises(Exception, match="service"):
            boto3.client("none", "us-east-1")
        app.after_a_client()


def test_garbage():
    app.with_garbage()
"""
AUDITED = "at_client", "at_credentials", "at_request", "at_resource"


@pytest.fixture(scope="module")
def result(tmp_path_factory):
    folder = tmp_path_factory.mktemp("savings")
    write(folder, {"app.py": APP, "test_app.py": TESTS, "lock.txt": "the user's"})
    with closing(sqlite3.connect(folder / "audit.db")) as audit:
        audit.execute("create table log (name)")
    return run(folder, "--trinamo", "--dynamodb-chaos", "-W", "ignore")


@pytest.mark.parametrize("name", AUDITED)
def test_a_driver_in_c_is_sensed_inside_the_sdk(result, name):
    with closing(sqlite3.connect(result.folder / "audit.db")) as audit:
        assert audit.execute("select name from log where name = ?", [name]).fetchall() == [(name,)]
    assert re.search(rf"{name} \(test_app.py:\d+\) uses the database audit.db", result.output), result.output


@pytest.mark.parametrize("test", ["test_provider", "test_after_the_setup"])
def test_a_call_in_or_after_the_creation_of_a_client_is_examined(result, test):
    assert any(each.confirmed and "race" in each.kinds for each in result.of(test)), result.output
    assert "did not reach" not in result.output


def test_the_garbage_of_a_repeat_has_no_side_effect(result):
    assert (result.folder / "lock.txt").exists()
    assert re.search(r"deletes lock.txt at app.py:\d+, which chaos stopped", result.output), result.output


class Cycle:
    def __init__(self):
        self.itself = self


@pytest.mark.parametrize(("count", "collections"), [(RARE_OBJECTS // 5, 0), (RARE_OBJECTS * 3 // 2, 1)])
def test_garbage_is_collected_rarely_in_a_block_and_wholly_at_its_end(count, collections):
    gc.collect()
    thresholds, before = gc.get_threshold(), gc.get_stats()[0]["collections"]
    with collecting_at_end():
        cycles = [Cycle() for _ in range(count)]
        assert gc.get_stats()[0]["collections"] - before <= collections
        first = weakref.ref(cycles[0])
        del cycles
    assert first() is None
    assert gc.get_threshold() == thresholds
