"""Inherited tests are test code. If chaos mistakes another file, the summary names a setting that corrects it."""

import pytest

from testing.chaos.chaos_runs import run
from testing.chaos.test_findings import BANK
from testing.fresh_project import write

pytestmark = pytest.mark.slow

CONTRACT = """
import boto3, bank

def test_deposit(self=None):
    bank.deposit("ada")
    assert boto3.client("dynamodb").get_item(TableName="accounts", Key={"id": {"S": "ada"}})["Item"]

class Contract:
    test_deposit = test_deposit
"""
HEAD = """
import contract, pytest, tables, unittest
pytestmark = pytest.mark.dynamodb(tables=[tables.table("accounts")])
"""
HEIR = "class TestBank(contract.Contract): pass"
REMEDY = "counts as code under test; add it to dynamodb_test_code"


def examine(folder, tests, setting=""):
    write(folder, {"bank.py": BANK, "contract.py": CONTRACT, "test_bank.py": HEAD + tests})
    return run(folder, "--dynamodb-chaos-only=lost_answer,stale_reads", "-o", f"dynamodb_test_code={setting}")


@pytest.mark.parametrize(
    ("tests", "setting"),
    [
        (HEIR, ""),
        ("class Bank(contract.Contract, unittest.TestCase): pass", ""),
        ("from contract import test_deposit", "contract.py"),
    ],
)
def test_only_the_application_gets_a_finding(tmp_path, tests, setting):
    ended = examine(tmp_path, tests, setting)
    assert [(each.path, each.confirmed) for each in ended.findings] == [("bank.py", True)], ended.output
    assert REMEDY not in ended.output


@pytest.mark.parametrize(
    ("tests", "setting"), [("from contract import test_deposit", ""), (HEIR, "!contract.py")]
)
def test_a_test_in_code_under_test_gets_the_true_reason(tmp_path, tests, setting):
    output = examine(tmp_path, tests, setting).output
    assert REMEDY in output
    assert "a thread or a task" not in output


def test_an_application_that_counts_as_test_code_gets_a_remedy_that_works(tmp_path):
    assert "add !FILE to dynamodb_test_code" in examine(tmp_path, HEIR, "b*.py").output
    assert examine(tmp_path, HEIR, "b*.py\n!bank.py").findings
