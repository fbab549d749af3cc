"""A run that fails on a missing table says how tests get tables, and that remedy works."""

import re
import sys

import pytest

from testing.fresh_project import pytest_run, python_run, write

pytestmark = pytest.mark.slow

TEMPLATE = "Resources: {Books: {Type: AWS::Serverless::SimpleTable, Properties: {TableName: books}}}"
PRELUDE = """
import contextlib, boto3, tables
def client():
    return boto3.client("dynamodb", region_name="eu-west-1")
"""
TESTS = """
import moto, pytest
def test_plain():
    tables.put(client(), "books")
@moto.mock_aws
def test_moto():
    client().describe_table(TableName="books")
@pytest.mark.dynamodb
async def test_fixture(dynamodb):
    await dynamodb.table("books").put({"id": "a"})
def test_expected():
    with pytest.raises(Exception) as caught:
        tables.put(client(), "other")
    print(caught.value)
@pytest.mark.dynamodb(tables=["template.yaml"])
def test_misspelled():
    tables.put(client(), "boks")
def test_other_failure():
    assert tables.names(client()) == ["other"]
"""
PROBE = "with contextlib.suppress(Exception): client().describe_table(TableName='books')\n"


def test_pytest_names_its_setting(tmp_path):
    write(tmp_path, {"template.yaml": TEMPLATE, "test_books.py": PRELUDE + TESTS})
    output = pytest_run(tmp_path, "--trinamo", "--tb=short", "-rP")
    reports = re.split(r"^_+ (?=test_)", output, flags=re.MULTILINE)
    noted = [each.split()[0] for each in reports if "-o dynamodb_tables=FILE" in each]
    assert noted == ["test_plain", "test_moto", "test_fixture"], output
    output = pytest_run(tmp_path, "--trinamo", "--tb=short", "-o", "dynamodb_tables=template.yaml")
    assert "2 failed, 4 passed" in output
    assert "dynamodb_tables" not in output


def run(folder, program, *flags):
    write(folder, {"template.yaml": TEMPLATE, "program.py": PRELUDE + program})
    command = "-m", "trinamo.cli.main", "run", *flags, "--", sys.executable, "program.py"
    return python_run(folder, *command)


def test_run_names_its_flag(tmp_path):
    program = "print(tables.ids(client(), 'books'))"
    assert re.search(r"trinamo: .*books.*--init FILE.*--shared", run(tmp_path, program))
    assert run(tmp_path, program, "--init", "template.yaml", "--shared").startswith("[]\n")


@pytest.mark.parametrize("rest", ["", "client().create_table(**tables.table('books')); raise SystemExit(1)"])
def test_run_is_silent_if_the_command_passes_or_creates_the_table(tmp_path, rest):
    assert run(tmp_path, PROBE + rest) == ""


def test_a_suite_that_creates_a_declared_table_is_told_to_omit_the_template(tmp_path):
    create = "client().create_table(**tables.table('books'))\n"
    flags = "--init", "template.yaml", "--shared"
    assert re.search(r"trinamo: .*\(books\).*omit --init", run(tmp_path, create, *flags))
    assert "omit --init" not in run(tmp_path, create.replace("books", "maps") * 2, *flags)
    write(tmp_path, {"test_books.py": f"{PRELUDE}def test_create(): {create}"})
    output = pytest_run(tmp_path, "--trinamo", "--tb=short", "-o", "dynamodb_tables=template.yaml")
    assert re.search("dynamodb_tables .* omit that setting", output), output


def test_no_findings_is_not_said_if_failing_tests_leave_nothing_to_examine(tmp_path):
    app = PRELUDE + "def lend(): tables.put(client(), 'books')\n"
    write(tmp_path, {"app.py": app, "test_books.py": "import app\ndef test_lend(): app.lend()"})
    of_run = "-m", "trinamo.cli.main", "run", "--chaos-only=race", "--html=b.html", "--", sys.executable
    outputs = [
        pytest_run(tmp_path, "--trinamo", "--dynamodb-chaos-only=race", "--dynamodb-html=a.html"),
        python_run(tmp_path, *of_run, "-m", "pytest", "--tb=line"),
        *((tmp_path / name).read_text(encoding="utf-8") for name in ("a.html", "b.html")),
    ]
    for output in outputs:
        assert "tests failed, and chaos examined no passing test" in output, output
        assert "no findings" not in output
