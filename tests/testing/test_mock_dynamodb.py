"""`mock_dynamodb` and the data of classes, in a fresh project: under pytest, without its plugin, and under unittest."""

import pytest

from testing.fresh_project import pytest_run, python_run, write

pytestmark = pytest.mark.slow

TEST_CASES = """
import unittest

import boto3
from freezegun import freeze_time

from tables import ids, names, put, table
from trinamo.testing import mock_dynamodb

DB = boto3.client("dynamodb", region_name="eu-west-1")


@freeze_time("2015-06-07")
class TestAFirstUseIsFrozen(unittest.TestCase):
    @mock_dynamodb
    def test_it(self):
        assert DB.create_table(**table("notes"))["TableDescription"]["CreationDateTime"].year == 2015
        put(DB, "notes")


@mock_dynamodb
class TestSetUpClass(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        DB.create_table(**table("notes"))
        put(DB, "notes", "class")

    @classmethod
    def tearDownClass(cls):
        DB.delete_table(TableName="notes")

    def setUp(self):
        put(DB, "notes", self._testMethodName)
        self.addCleanup(put, DB, "notes", "cleanup")

    def test_a(self):
        assert ids(DB, "notes") == ["class", "test_a"]

    @mock_dynamodb(tables=[table("more")])
    def test_b(self):
        assert (names(DB), ids(DB, "notes")) == (["more", "notes"], ["class", "test_b"])


class TestSubclass(TestSetUpClass):
    pass


@mock_dynamodb(tables=[table("notes")], account="123456789012")
class TestAsync(unittest.IsolatedAsyncioTestCase):
    async def test_a(self):
        assert ":123456789012:" in DB.describe_table(TableName="notes")["Table"]["TableArn"]


class TestStartAndStop(unittest.TestCase):
    def setUp(self):
        self.mock = mock_dynamodb(tables=[table("notes")])
        self.cluster = self.mock.start()
        self.addCleanup(self.mock.stop)

    def test_an_inner_mock_shares_the_data(self):
        put(DB, "notes")
        with mock_dynamodb():
            assert ids(DB, "notes") == ["a"]
        assert ids(DB, "notes") == ["a"]
        self.cluster.faults.crash("n3")

    def test_reset(self):
        assert all(node["alive"] for node in self.cluster.describe()["nodes"])
        put(DB, "notes", "b")
        assert ids(DB, "notes") == ["b"]
        self.mock.reset()
        assert ids(DB, "notes") == []

    def test_mistakes(self):
        @mock_dynamodb(tables=["none.yaml"])
        class Wrong(unittest.TestCase):
            def runTest(self):
                pass

        assert "none.yaml: No such file" in Wrong().run().errors[0][1]
        self.assertRaisesRegex(RuntimeError, "without start", mock_dynamodb().stop)
        self.assertRaisesRegex(TypeError, "pass tables as a keyword argument", mock_dynamodb, [table("a")])
        self.assertRaisesRegex(ValueError, "settled, not realistic", mock_dynamodb(mode="realistic").start)
"""

FUNCTIONS = """
import boto3
import pytest

from tables import ids, names, put, table
from trinamo.testing import mock_dynamodb

DB = boto3.client("dynamodb", region_name="eu-west-1")


@pytest.fixture
@mock_dynamodb
def notes():
    DB.create_table(**table("notes"))
    yield "notes"
    DB.delete_table(TableName="notes")


@pytest.mark.parametrize("id_", "ab")
@mock_dynamodb()
def test_with_a_fixture(notes, id_):
    put(DB, notes, id_)
    assert ids(DB, notes) == [id_]


@mock_dynamodb
async def test_under_trio():
    assert names(DB) == []


@mock_dynamodb
class TestPlainClass:
    def setup_class(cls):
        DB.create_table(**table("notes"))

    def setup_method(self):
        put(DB, "notes", "set up")

    def helper(self):
        return ids(DB, "notes")

    @pytest.mark.parametrize("id_", "ab")
    def test_it(self, id_):
        put(DB, "notes", id_)
        assert self.helper() == [id_, "set up"]
"""

WITH_THE_PLUGIN = """
import unittest

import boto3
import pytest

from tables import ids, names, put, table

DB = boto3.client("dynamodb")


@pytest.mark.dynamodb(tables=[table("notes")])
class TestMarkedCase(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        DB.create_table(**table("more"))
        put(DB, "notes", "class")

    def test_a(self):
        put(DB, "notes")
        assert names(DB) == ["more", "notes"]

    def test_b(self):
        assert ids(DB, "notes") == ["class"]


@pytest.mark.dynamodb
class TestModesOfMethods(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.unrelated = 1

    def test_a(self):
        assert names(DB) == []

    @pytest.mark.dynamodb(mode="realistic")
    def test_b(self):
        assert names(DB) == []


@pytest.fixture(scope="class")
def filled(dynamodb_class):
    dynamodb_class.load(table("notes"))
    put(DB, "notes", "class")


@pytest.mark.usefixtures("filled")
class TestClassFixture:
    @pytest.mark.parametrize("id_", "ab")
    def test_it(self, id_):
        put(DB, "notes", id_)
        assert ids(DB, "notes") == [id_, "class"]


@pytest.fixture(scope="module")
def any_fixture():
    DB.create_table(**table("module"))
    yield
    DB.delete_table(TableName="module")


class TestOtherFixtures:
    @pytest.fixture(autouse=True)
    def runs_after_the_reset(self, any_fixture):
        put(DB, "module", "autouse")

    @pytest.mark.parametrize("id_", "ab")
    def test_it(self, id_, dynamodb_url):
        put(DB, "module", id_)
        assert (names(DB), set(ids(DB, "module"))) == (["module"], {id_, "autouse"})


def test_the_last_one_does_not_use_the_cluster():
    pass
"""


def test_all_forms_work_under_pytest(tmp_path):
    write(tmp_path, {"test_a.py": TEST_CASES, "test_b.py": WITH_THE_PLUGIN, "test_c.py": FUNCTIONS})
    assert "23 passed in" in (printed := pytest_run(tmp_path)), printed


def test_the_decorator_needs_no_plugin(tmp_path):
    write(tmp_path, {"test_a.py": FUNCTIONS})
    assert "5 passed in" in (printed := pytest_run(tmp_path, "-p", "no:trinamo")), printed


def test_the_decorator_works_under_unittest(tmp_path):
    write(tmp_path, {"test_a.py": TEST_CASES})
    printed = python_run(tmp_path, "-W", "error", "-m", "unittest", "test_a")
    assert "Ran 9 tests" in printed, printed
    assert printed.endswith("\nOK\n"), printed


COMBINED = """
import gc
import os
import unittest
from unittest.mock import patch

import boto3
from freezegun import freeze_time

from tables import names, table
from trinamo.testing import mock_dynamodb

DB = boto3.client("dynamodb", region_name="eu-west-1")
patch.TEST_PREFIX = ("test", "setUp")


@mock_dynamodb
@patch.dict(os.environ, STAGE="blue")
class TestAPatchedSetUpClass(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        DB.create_table(**table(os.environ["STAGE"]))

    def test_it(self):
        assert names(DB) == ["blue"]


@freeze_time("2015-06-07")
@mock_dynamodb
class Frozen(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        DB.create_table(**table("frozen"))


class TestBSubclass(Frozen):
    def test_it(self):
        assert names(DB) == ["frozen"]


class TestCAfterwards(unittest.TestCase):
    @mock_dynamodb
    def test_a_no_class_has_left_its_data(self):
        assert names(DB) == []

    @mock_dynamodb
    def test_b_the_application_keeps_its_region(self):
        assert os.getenv("AWS_REGION", "sa-east-1") == boto3.client("dynamodb").meta.region_name == "sa-east-1"

    def test_c_mocks_that_are_never_stopped(self):
        mock_dynamodb(tables=[table("dropped")]).start()
        gc.collect()
        assert names(DB) == ["dropped"]
        globals()["KEPT"] = mock_dynamodb()
        KEPT.start(reset=False)
        assert names(DB) == ["dropped"]
"""


def test_the_decorator_works_beside_other_decorators_and_without_a_stop(tmp_path):
    write(tmp_path, {"test_a.py": COMBINED})
    printed = python_run(tmp_path, "-W", "error", "-m", "unittest", "test_a")
    assert "Ran 5 tests" in printed, printed
    assert printed.endswith("\nOK\n"), printed
    assert "5 passed in" in (printed := pytest_run(tmp_path)).splitlines()[-1], printed
