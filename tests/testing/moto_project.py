"""A project that was written for moto 4 or 5. Its tests note what they see, so that two runs can be compared."""

PROBE = '''
import os
from pathlib import Path

import boto3
import moto

from tables import table

mock = getattr(moto, "mock_aws", None) or moto.mock_dynamodb
mock_s3 = getattr(moto, "mock_aws", None) or moto.mock_s3
if os.environ.get("BESIDE"):  # moto keeps S3, and mock_dynamodb takes DynamoDB
    from trinamo.testing import mock_dynamodb as mock


def note(*seen):
    with Path(os.environ["SEEN"]).open("a") as file:
        print(*seen, file=file)


SESSION = boto3.Session(region_name="us-east-1")  # moto replaces the default one, which then reads its models again
S3 = SESSION.client("s3")


def client(region="eu-west-1"):
    return SESSION.client("dynamodb", region_name=region)


def look(name, db=None):
    """Note the items that earlier steps have left, and leave one more."""
    db = db or client()
    if "log" not in db.list_tables()["TableNames"]:
        db.create_table(**table("log"))
    note(name, sorted(item["id"]["S"] for item in db.scan(TableName="log")["Items"]))
    db.put_item(TableName="log", Item={"id": {"S": name}})


def look_at_s3(name):
    note(name, sorted(each["Name"] for each in S3.list_buckets()["Buckets"]))
    S3.create_bucket(Bucket=name.replace(" ", "-"))
'''

DECORATORS = """
import os
import unittest
from unittest.mock import patch

import pytest

from probe import client, look, look_at_s3, mock, mock_s3

OLD = client()


@mock
def test_function():
    look("function")
    look("old client", OLD)


@pytest.mark.parametrize("name", "ab")
@patch("os.getcwd")
@mock
@patch.dict(os.environ, STAGE="test")
@patch("os.getlogin")
def test_between_patches(getlogin, getcwd, name):
    look(f"patched {name}")


def test_two_blocks():
    for name in "ab":
        with mock():
            look(f"block {name}")


@mock_s3
@mock
class TestSetUp(unittest.TestCase):
    def setUp(self):
        look("setUp")
        look_at_s3("set up")

    def tearDown(self):
        look("tearDown")

    def helper(self):
        look("helper")

    def test_a(self):
        self.helper()
        look_at_s3("first")

    def test_b(self):
        look("after setUp")
        look_at_s3("second")


@mock
@mock_s3
@patch.dict(os.environ, STAGE="test")
class TestWithoutSetUp(unittest.TestCase):
    def test_a(self):
        look("no setUp a")
        look_at_s3("third")

    @patch("os.getlogin")
    def test_b(self, getlogin):
        look("no setUp b")
        look_at_s3("fourth")


@mock_s3
@mock
class TestPlain:
    def setup_method(self, method):
        look("setup_method")
        look_at_s3("plain set up")

    @pytest.mark.parametrize("name", "ab")
    def test_it(self, name):
        look(f"plain {name}")
        look_at_s3(f"plain {name}")


class TestStartInSetUp(unittest.TestCase):
    def setUp(self):
        started = mock()
        started.start()
        self.addCleanup(started.stop)
        self.addCleanup(patch.stopall)
        patch("os.getlogin").start()
        look("started")

    def test_a(self):
        look("started a")

    def test_b(self):
        look("started b")


class TestStartInSetUpClass(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.started = mock()
        cls.started.start()
        look("setUpClass")

    @classmethod
    def tearDownClass(cls):
        look("tearDownClass")
        cls.started.stop()

    def test_a(self):
        look("class a")

    def test_b(self):
        look("class b")


@pytest.fixture
def prepared():
    with mock():
        look("fixture")
        yield
        look("end of fixture")


@pytest.mark.parametrize("name", "ab")
def test_with_a_fixture(prepared, name):
    look(f"fixture {name}")


@pytest.fixture(scope="class")
def for_class():
    with mock():
        look("class fixture")
        yield


@pytest.mark.usefixtures("for_class")
class TestClassFixture:
    @pytest.mark.parametrize("name", "ab")
    def test_it(self, name):
        look(f"class fixture {name}")
"""

# Here moto 4 and moto 5 differ from each other, or from `mock_dynamodb`.
RESETS = """
import os
import unittest

import pytest

from probe import client, look, mock, mock_s3, note
from tables import names, table


@mock
def test_nested():
    look("outer")
    with mock():
        look("inner")
        with mock_s3():
            look("beside s3")


@mock
class Base(unittest.TestCase):
    def setUp(self):
        look("base")


@mock
class TestDerived(Base):
    def setUp(self):
        super().setUp()
        look("derived")

    def test_a(self):
        look("derived a")

    def test_b(self):
        look("derived b")


@pytest.fixture
@mock
def ended():
    look("decorated fixture")


@mock
def test_after_a_mock_that_has_ended(ended):
    look("after the fixture")


def test_data_that_is_kept():
    started = mock()
    started.start()
    look("before stop")
    started.stop(remove_data=False)
    started.start(reset=False)
    look("kept")
    started.stop()


@mock
def test_a_reset_of_the_backend():
    from moto.dynamodb.models import dynamodb_backends

    look("before reset")
    dynamodb_backends["123456789012"]["eu-west-1"].reset()
    look("after reset")


@mock
def test_regions_accounts_and_endpoints():
    for region in "eu-west-1", "us-east-2":
        db = client(region)
        note(names(db), db.create_table(**table("orders"))["TableDescription"]["TableArn"], db.meta.endpoint_url)
    note(os.environ.get("AWS_REGION"), os.environ.get("AWS_DEFAULT_REGION"))


@mock
def test_a_library_that_sends_by_itself():
    from botocore.awsrequest import AWSRequest

    db = client()
    db.create_table(**table("orders"))
    request = AWSRequest("POST", db.meta.endpoint_url + "/", {"X-Amz-Target": "DynamoDB_20120810.ListTables"}, b"{}")
    request.headers["Content-Type"] = "application/x-amz-json-1.0"
    db._request_signer.sign("ListTables", request)
    responses = db._endpoint._event_emitter.emit("before-send.dynamodb.ListTables", request=request.prepare())
    note("by itself", "orders" in next(each for _, each in responses if each is not None).text)


@mock
def test_who_answers():
    db = client()
    db.create_table(**table("prices"))
    db.put_item(TableName="prices", Item={"id": {"S": "a"}, "price": {"N": "5.0"}})
    print("price:", db.scan(TableName="prices")["Items"][0]["price"]["N"], end=";")
"""

MODULE = """
import pytest

from probe import look, mock


@pytest.fixture(scope="module", autouse=True)
def for_module():
    with mock():
        look("module")
        yield
        look("end of module")


@pytest.mark.parametrize("name", "ab")
def test_it(name):
    look(f"module {name}")
"""

SESSION = """
import pytest

from probe import look, mock


@pytest.fixture(scope="session", autouse=True)
def for_session():
    with mock():
        look("session")
        yield
"""

IN_SESSION = "from probe import look\n\n\ndef test_it():\n    look(__name__)\n"

FILES = {
    "probe.py": PROBE,
    "test_a.py": DECORATORS,
    "test_b.py": MODULE,
    "test_c.py": MODULE,
    "test_resets.py": RESETS,
    "test_z/conftest.py": SESSION,
    "test_z/test_d.py": IN_SESSION,
    "test_z/test_e.py": IN_SESSION,
}
