"""`trinamo run` gives a hint about a command's setup only if it is true."""

import sys

import pytest

from testing.fresh_project import python_run, write
from testing.test_missing_tables import TEMPLATE, run

pytestmark = pytest.mark.slow

FAIL = "\nraise SystemExit(1)"
INIT = "--init", "template.yaml", "--shared"
CREATE = "client().create_table(**tables.table('books'))"
HANDLED = "with contextlib.suppress(Exception): "
APP = "import boto3, tables\ndb = boto3.client('dynamodb')\ndef lend(): tables.put(db, 'books')"


@pytest.mark.parametrize(
    ("program", "flags"),
    [
        pytest.param(f"{CREATE}\n{HANDLED}tables.put(client(), 'gone')", (), id="expects a missing table"),
        pytest.param(
            f"{HANDLED}{CREATE}\ntables.put(client(), 'books')", INIT, id="creates a table if missing"
        ),
        pytest.param(f"{HANDLED}client().scan(TableName='no name')", INIT, id="sends an invalid request"),
        pytest.param("client().describe_endpoints()", INIT, id="names no table"),
    ],
)
def test_a_correct_command_that_fails_gets_no_hint(tmp_path, program, flags):
    printed = run(tmp_path, program + FAIL, *flags)
    assert printed.removeprefix("trinamo: created table books in us-east-1\n") == ""


def test_a_suite_that_deletes_and_creates_a_declared_table_keeps_its_hint(tmp_path):
    program = f"{HANDLED}{CREATE}\nclient().delete_table(TableName='books')\n{CREATE}\ntables.put(client(), 'books')"
    assert "omit --init" in run(tmp_path, program + FAIL, *INIT)


@pytest.mark.parametrize(("flags", "last"), [((), "assert False"), (("--usage",), "pass")])
def test_the_requests_of_pytests_chaos_are_not_denied(tmp_path, flags, last):
    suite = f"import app\ndef test_lend():\n    app.lend()\n    {last}"
    write(tmp_path, {"template.yaml": TEMPLATE, "app.py": APP, "test_a.py": suite})
    command = sys.executable, "-m", "pytest", "--trinamo", "--dynamodb-chaos-only=race"
    printed = python_run(tmp_path, "-m", "trinamo.cli.main", "run", *INIT, *flags, "--", *command)
    assert "DynamoDB chaos" in printed, printed
    assert "no request reached" not in printed
    assert "dynamodb_other_endpoints" not in printed
    assert ("error: there is nothing to report" in printed) == bool(flags)


@pytest.mark.parametrize(("typed", "meant"), [("--template", "--init"), ("--dynamodb-chaos", "--chaos")])
def test_the_flag_of_another_tool_leads_to_ours(tmp_path, typed, meant):
    assert f"Did you mean {meant!r}?" in run(tmp_path, "", typed)
