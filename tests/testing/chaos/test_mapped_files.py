"""No sensor sees a write through `mmap`, so chaos repeats no call while such a write is possible."""

import pytest

from testing.fresh_project import pytest_run, write

pytestmark = pytest.mark.slow

APP = """
def count(table, counter):
    memoryview(counter)[0] += 1
    table.put_item(Item={"id": "a"})

def peek(table, counter):
    table.put_item(Item={"id": str(counter[0])})
"""
TESTS = """
import mmap

import app, boto3, pytest
from tables import table

pytestmark = pytest.mark.dynamodb(tables=[table("notes")])
notes = boto3.resource("dynamodb", "us-east-1").Table("notes")

@pytest.fixture(scope="class")
def counter(request):
    name, access = request.cls.mapped
    with open(name, "r+b") as file, mmap.mmap(file.fileno(), 0, access=access) as mapping:
        yield mapping

class TestWriting:
    mapped = "counter", mmap.ACCESS_WRITE

    def test_count(self, dynamodb_url, counter):
        app.count(notes, counter)

class TestReading:
    mapped = "index", mmap.ACCESS_READ

    def test_peek(self, dynamodb_url, counter):
        app.peek(notes, counter)
"""


def test_a_call_is_not_repeated_beside_a_writable_mapping(tmp_path):
    write(tmp_path, {"app.py": APP, "test_app.py": TESTS, "counter": "0", "index": "0"})
    output = pytest_run(tmp_path, "--dynamodb-chaos-only=swallowed_error")
    assert (tmp_path / "counter").read_text(encoding="utf-8") == "1", output
    assert "writes to counter" in output
    assert "chaos examined 1 test, 1 call" in output, output
