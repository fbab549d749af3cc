"""The plugin freezes the objects of the process once, between two tests."""

import pytest

from testing.fresh_project import pytest_run, write

TESTS = """
import gc, weakref
import boto3

class Cycle:
    def __init__(self):
        self.itself = self

made = []

def test_without_the_cluster():
    pass

def test_first(request):
    made.append(weakref.ref(cycle := Cycle()))
    request.getfixturevalue("dynamodb_url")
    boto3.client("dynamodb").list_tables()
    assert gc.get_freeze_count() == 0

def test_second(dynamodb_url):
    assert gc.get_freeze_count() > 10_000
    assert made.pop()() is None
    made.append(Cycle())

def test_third(dynamodb_url):
    cycle = weakref.ref(made.pop())
    gc.collect()
    assert cycle() is None
"""


@pytest.mark.slow
def test_modules_are_frozen_after_the_first_test_and_the_garbage_of_tests_is_still_collected(tmp_path):
    write(tmp_path, {"test_it.py": TESTS})
    assert "4 passed" in pytest_run(tmp_path)


CONFTEST = """
import gc

generations = []
gc.callbacks.append(lambda phase, details: generations.append(details["generation"]))
kept = [[] for _ in range(100_000)]
assert not generations

def pytest_sessionfinish():
    print("frozen:", gc.get_freeze_count() > 10_000, "full collection:", 2 in generations)
"""
ONLY_TEST = """
import gc, conftest

def test_it(dynamodb_url):
    assert gc.get_threshold()[0] in {expected}
    gc.disable()
    conftest.generations.clear()
"""


@pytest.mark.slow
@pytest.mark.parametrize(("tuning", "expected"), [("", [700, 2000]), ("gc.set_threshold(54_321)", [54_321])])
def test_a_run_of_one_test_skips_collections_and_keeps_the_threshold(tmp_path, tuning, expected):
    write(tmp_path, {"conftest.py": CONFTEST + tuning, "test_it.py": ONLY_TEST.format(expected=expected)})
    assert "1 passed" in (printed := pytest_run(tmp_path)), printed
    assert "frozen: True full collection: False" in printed


TWO_TESTS = """
import gc, conftest
{imports}

def test_first(dynamodb_url):
    gc.disable()
    conftest.generations.clear()

def test_second(dynamodb_url):
    assert conftest.generations == [2, 2]  # the start and the end of one full collection
"""
HYPOTHESIS = "import os; os.remove('.guard/hypothesis.py'); import hypothesis"  # fresh_project.py hides it


@pytest.mark.slow
@pytest.mark.parametrize("imports", ["", HYPOTHESIS], ids=["alone", "with_hypothesis"])
def test_one_full_collection_precedes_the_freeze(tmp_path, imports):
    write(tmp_path, {"conftest.py": CONFTEST, "test_it.py": TWO_TESTS.format(imports=imports)})
    assert "2 passed" in (printed := pytest_run(tmp_path)), printed


EVENTS = """
import dataclasses

class Event: ...

@dataclasses.dataclass(slots=True)  # this makes a second class, and the first one becomes garbage
class Ordered(Event):
    count: int
"""
RELOADING = """
import importlib
import events, orders

def test_first():
    importlib.reload(orders)

def test_second():
    assert events.Event.__subclasses__() == [events.Ordered, orders.Paid]
"""


@pytest.mark.slow
def test_what_the_imports_and_the_first_test_have_dropped_is_not_frozen(tmp_path):
    orders = "import events\nclass Paid(events.Event): ..."
    write(tmp_path, {"events.py": EVENTS, "orders.py": orders, "test_it.py": RELOADING})
    assert "2 passed" in (printed := pytest_run(tmp_path, "--trinamo")), printed


LEDGER = """
FILE = open("ledger.csv", "a")

def record(client, name):
    client.put_item(TableName="orders", Item={"id": {"S": name}})
    print(name, file=FILE, flush=True)
"""
RECORDING = """
import boto3, pytest
import ledger, tables

@pytest.mark.parametrize("name", ["a", "b"])
def test_record(dynamodb_url, name):
    client = boto3.client("dynamodb")
    client.create_table(**tables.table("orders"))
    ledger.record(client, name)
"""


@pytest.mark.slow
def test_chaos_repeats_no_write_to_a_file_that_was_opened_at_import(tmp_path):
    write(tmp_path, {"ledger.py": LEDGER, "test_it.py": RECORDING})
    printed = pytest_run(tmp_path, "--trinamo", "--dynamodb-chaos")
    assert (tmp_path / "ledger.csv").read_text(encoding="utf-8") == "a\nb\n", printed
    assert "writes to ledger.csv" in printed
