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
