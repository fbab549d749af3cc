"""A build that was green with the baseline or the comments of version 0.5 stays green, although findings have moved."""

import re
from pathlib import Path

import pytest

from testing.fresh_project import pytest_run, write

pytestmark = pytest.mark.slow

PROJECT = Path(__file__).parent / "earlier_project"
"""Version 0.5 has written its baseline, with `FLAGS`."""
HOTEL = (PROJECT / "hotel.py").read_text()
TESTS = """
import hotel, pytest, tables

@pytest.mark.dynamodb(tables=[tables.table("hotel")])
@pytest.mark.parametrize("name", ["arrive", "leave", "close", "open_"])
def test_desk(name):
    hotel.boto3.resource("dynamodb").Table("hotel").put_item(Item={"id": "beds", "free": 5})
    getattr(hotel, name)()
"""
FLAGS = "--dynamodb-chaos-only=race,swallowed_error", "--dynamodb-fail-on-advice"


def run(folder, hotel, *flags):
    write(folder, {"hotel.py": hotel, "test_hotel.py": TESTS})
    return pytest_run(folder, *FLAGS, *flags)


def accepting(hotel, code, kind):
    return hotel.replace(code, f"{code}  # chaos: accept {kind}", 1)


def test_a_comment_at_a_named_line_accepts_one_bug(tmp_path):
    hotel = accepting(accepting(HOTEL, '["free"] - 1})', "race"), "except ClientError:", "swallowed_error")
    output = run(tmp_path, hotel)
    assert re.findall(r"^hotel.py:(\d+): .*\[(\w+)\]$", output, re.MULTILINE) == [
        ("28", "race"),
        ("54", "swallowed_error"),
    ], output


def test_an_earlier_baseline_still_matches(tmp_path):
    output = run(tmp_path, HOTEL, f"--dynamodb-baseline={PROJECT / 'baseline.json'}")
    assert "no findings; the baseline hides 4 findings" in output, output


def test_comments_at_the_earlier_lines_still_count(tmp_path):
    hotel = accepting(accepting(HOTEL, "stage(state)", "race"), "put_item(Item=item)", "swallowed_error")
    output = run(tmp_path, hotel)
    assert ("no findings\n" in output, "4 passed" in output) == (True, True), output
