"""Chaos repeats calls beside a Kinesis destination, and keeps the repeats' changes out of its stream."""

import pytest

from project.sources import ROOT
from testing.fresh_project import pytest_run, write

APP = """
def trade(dynamodb, **request):
    dynamodb.put_item(**request)
"""


@pytest.mark.slow
def test_no_repeat_of_a_call_reaches_the_stream(tmp_path):
    test = (ROOT / "docs/recipes/test_kinesis.py").read_text()
    test = test.replace('dynamodb_faults.crash("n1")', "pass").replace("dynamodb_faults", "")
    test = "import app\n" + test.replace("dynamodb.put_item(", "app.trade(dynamodb, ")
    write(tmp_path, {"app.py": APP, "test_it.py": test})
    output = pytest_run(tmp_path, "--trinamo", "--dynamodb-chaos")
    assert "no findings\nchaos examined 1 test" in output
    assert "failed" not in output
    assert "whole test" not in output
    assert "could not restore" not in output
