"""Chaos finds dropped cursors, wrong loops over pages and dropped parts of batches with one item, and spares correct code."""

import re

import pytest

from testing.chaos.chaos_runs import run
from testing.chaos.pages_project import FILES
from testing.fresh_project import write

pytestmark = pytest.mark.slow


def test_exactly_the_faulty_calls_are_reported_with_their_line_and_kind(tmp_path):
    write(tmp_path, FILES)
    only = "--dynamodb-chaos-only=short_pages,empty_pages,unprocessed_items,unprocessed_keys,expired_item"
    archive = run(tmp_path, only, "-W", "ignore")
    marked = re.findall(r"^(.*  # (\w+\??))$", FILES["archive.py"], re.MULTILINE)
    found = [(each.code, each.kinds[0] + "?" * (not each.confirmed)) for each in archive.findings]
    assert sorted(found) == sorted(marked), archive.output
    blamed = {test.rpartition("[")[2].rstrip("]") for each in archive.findings for test in each.tests}
    assert blamed == set(re.findall(r"def (faulty_\w+)", FILES["archive.py"])), archive.output
    assert "did not examine" not in archive.output
