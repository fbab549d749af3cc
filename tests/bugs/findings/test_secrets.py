"""A report file has no value of a project's options or parameters. The terminal hides those that look secret."""

import html
import re
import shlex
import sys

import pytest

from bugs.findings.test_commands import APP, ONE_TEST, PROGRAMS, TEMPLATE
from testing.fresh_project import python_run, write
from trinamo.bugs.sources.commands import run_command
from trinamo.bugs.sources.redaction import without_secrets
from trinamo.bugs.sources.secret_values import SecretValues

FILES = {
    "t.yaml": TEMPLATE.replace("DbPassword: {", "Motto: {Type: String}, License: {NoEcho: true, "),
    "app.py": APP,
    "conftest.py": "def pytest_addoption(parser):\n    parser.addoption('--city', nargs='+')",
    "test_jars.py": ONE_TEST,
}
SIMULATED = "from trinamo.testing import simulate\n@simulate\ndef test_it(sim):\n    assert False"
PARAMETERS = "Stage=blue", "Motto=Oslo1", "License=sesame"
RUN = *PROGRAMS["trinamo"], "run", "--init=t.yaml", *(f"--parameter={each}" for each in PARAMETERS)
PYTEST = "-m", "pytest", "--city=Oslo2", "--city", "Oslo3", "Oslo4", "-o", "addopts=--city=Oslo5"
CHAOS = "--dynamodb-chaos-only=race", "--dynamodb-html=r.html", "--dynamodb-sarif=r.sarif"
SETTINGS = "-o", "dynamodb_tables=t.yaml", "-o", "dynamodb_parameters=" + "\n".join(PARAMETERS)
STARTS = {
    "pytest": (*PYTEST, *CHAOS, *SETTINGS, "test_jars.py", "simulated.py"),
    "pytest under run": (*RUN, "--", sys.executable, *PYTEST, *CHAOS),
    "run": (*RUN, "--chaos-only=race", "--html=r.html", "--sarif=r.sarif", "--", sys.executable, *PYTEST),
}


@pytest.mark.soak_cases("pytest under run")
@pytest.mark.slow
@pytest.mark.parametrize("start", STARTS)
def test_only_the_terminal_has_harmless_values(tmp_path, start):
    write(tmp_path, FILES | {"simulated.py": SIMULATED})
    output = python_run(tmp_path, *STARTS[start])
    assert all(f"Oslo{number}" in output for number in range(1, 6)), output
    assert ("replay:" in output) == (start == "pytest"), output
    for name in "r.html", "r.sarif":
        report = html.unescape((tmp_path / name).read_text(encoding="utf-8"))
        assert "Oslo" not in report
        assert "sesame" not in report + output
        assert all(each in report for each in ("--city=REDACTED", "Motto=REDACTED", "t.yaml"))


@pytest.mark.slow
def test_a_report_omits_the_output_of_a_command_that_echoes_its_options(tmp_path):
    echo = "\nimport os, sys\nif 'TRINAMO_HANDOVER' in os.environ:\n    sys.exit(str(sys.argv[1:]))"
    write(tmp_path, FILES | {"conftest.py": FILES["conftest.py"] + echo})
    assert "| ['--city=Oslo2'" in python_run(tmp_path, *STARTS["run"])
    assert "Oslo" not in (tmp_path / "r.html").read_text(encoding="utf-8")


UNRESOLVED = {
    "stack": "{Type: AWS::CloudFormation::Stack, Properties: {TemplateURL: !Ref Motto}}",
    "role": "{Type: AWS::Serverless::Function, Properties: {Handler: app.tip, Runtime: python3.11, CodeUri: .,"
    " Policies: [DynamoDBReadPolicy: {TableName: !FindInMap [Names, !Ref Motto, table]}]}}",
}


@pytest.mark.slow
@pytest.mark.parametrize("part", UNRESOLVED)
def test_a_report_omits_the_error_of_a_template_that_quotes_a_parameter(tmp_path, part):
    resources = f"Mappings: {{Names: {{a: {{table: b}}}}}}\nResources: {{Part: {UNRESOLVED[part]}, "
    write(tmp_path, FILES | {"t.yaml": FILES["t.yaml"].replace("Resources: {", resources)})
    chaos = "--dynamodb-chaos-only=missing_permission", "--dynamodb-html=r.html"
    assert "Oslo1" in python_run(tmp_path, "-m", "pytest", "-v", *chaos, *SETTINGS)
    report = (tmp_path / "r.html").read_text(encoding="utf-8")
    assert "Oslo" not in report
    assert "(see the terminal, with -v)" in report


@pytest.mark.parametrize(
    "line",
    [
        "--parameter Motto=Oslo --trigger 't=http://localhost:1/?Oslo' --chaos-only race -- npm test -- --a=Oslo",
        "--chaos-only race -- env CITY=Oslo npx vitest run --cities Oslo Oslo --bail",
        "--chaos-only race -- python3 -m pytest -m Oslo",
        "--chaos-only race -- ./mvnw test Oslo -Da.city=Oslo -cOslo",
        "--chaos-only race -- sh -c Oslo",
    ],
)
@pytest.mark.parametrize("value", ["Oslo", "T3Nsbw=="])
def test_a_file_has_no_value_of_an_unknown_program(monkeypatch, line, value):
    words = shlex.split(f"trinamo run {line}".replace("Oslo", value))
    monkeypatch.setattr(sys, "argv", words)
    command = run_command(words[words.index("--") + 1 :], "race", [], for_file=True)
    assert shlex.split(command) == [each.replace(value, "REDACTED") for each in words]


@pytest.mark.parametrize(
    "line",
    [
        "--mail-key=sesame --db-pwd sesame --jwt sesame --parameter MapsKey=sesame SECRET_KEY_BASE=sesame",
        "--header 'Authorization: Bearer sesame' '--header=X-Api-Key: sesame' -H 'authorization: Basic sesame'",
        """--config '{"password": "sesame", "stage": "blue"}' --db 'Server=a;Pwd=sesame;Port=1'""",
        "--auth sesame:sesame --db-login=sesame:sesame -u sesame:sesame --db=sesame:sesame@localhost",
        "--dsn=https://sesame@localhost/1 --cache redis://:sesame@localhost",
        "sh -c 'jest --mail-key sesame --auth sesame:sesame --bail' -o 'addopts=--jwt sesame --mail-key=sesame'",
        "--sort-key at --cache-key=v1 --parameter PartitionKey=id --user ann --auth keys.ini --auth 'C:\\keys'",
        "npm run test:unit -p no:randomly --host localhost:80 --image redis:7 --mail ann@example.com",
        "yarn workspace auth test:unit --auth sesame:sesame",
        "npm run login sesame:sesame",
        "pnpm -w login sesame:sesame",
        "--dynamodb-replay=B2:hold1@3b1479",
        "--chaos-test 'rejects a bearer token' 'a.py::test[ann@example.com]' npm:vitest@4",
    ],
)
def test_the_terminal_hides_only_what_looks_secret(line):
    assert without_secrets(shlex.split(line)) == shlex.split(line.replace("sesame", "REDACTED"))


@pytest.mark.slow
@pytest.mark.parametrize(
    "line",
    [
        "npm run check:v2 <Oslo> -- --bail e2e/jars.py",
        "npm -w auth run test:unit",
        "pnpm --filter admin test:unit",
        "yarn workspace @shop/user test-all",
        "make test-db CITY=<Oslo>",
        "make <T3Nsbw==>",
        "./gradlew :app:integrationTest",
        "tox -e py311",
        "uv run python3 -m pytest -xq e2e",
        "pytest -n <4> tests 'e2e/jars.py::TestJars::test_tip[1]'",
        "mvn -B -Dcity=<Oslo> verify",
        "go test -race -count=<1> -run <Tip> ./... -args -p<sesame>",
        "pytest --pw <e2e> --as <ann> <test> --token <e2e/jars.py> -q <no/file.py>",
        "uv run <https://localhost/sesame>",
    ],
)
def test_a_file_keeps_scripts_and_test_files_but_no_value(tmp_path, monkeypatch, line):
    write(tmp_path, {"e2e/jars.py": "", "tests/a.py": "", "test/a.py": ""})
    monkeypatch.chdir(tmp_path)
    words = shlex.split(re.sub("[<>]", "", line))
    monkeypatch.setattr(sys, "argv", ["trinamo", "run", "--", *words])
    command = run_command(words, "race", [], for_file=True)
    assert shlex.split(command)[-len(words) :] == shlex.split(re.sub("<.*?>", "REDACTED", line))


LEAKING = """
import os, boto3
jars = boto3.resource("dynamodb").Table("jars")

def tip():
    coins = jars.get_item(Key={"id": "a"}, ConsistentRead=True)["Item"]["coins"] + 1
    jars.put_item(Item={"id": "a", "coins": coins, "by": os.environ["BANK_API_KEY"]})
    return coins, os.environ["BANK_API_KEY"]
"""
TIPS = """
import app, pytest, tables

@pytest.mark.dynamodb(tables=[tables.table("jars")])
def test_tip():
    app.jars.put_item(Item={"id": "a", "coins": 0})
    assert app.tip()[0] == 1
"""


@pytest.mark.slow
def test_no_format_of_a_report_has_a_secret_of_the_environment(tmp_path):
    write(tmp_path, {"app.py": LEAKING, "test_a.py": TIPS})
    output = python_run(tmp_path, "-m", "pytest", *CHAOS, "--junitxml=r.xml", BANK_API_KEY="sesame-0123")
    for report in output, *(each.read_text(encoding="utf-8") for each in tmp_path.glob("r.*")):
        assert "REDACTED" in report
        assert "sesame" not in report


@pytest.mark.parametrize(
    ("text", "shown"),
    [
        ("Bearer abcdefghijklmnop!", "Bearer REDACTED!"),
        ("'abcdefghij...', '...defghijklm…', '...ijklmnop'", "'REDACTED...', '...REDACTED…', '...REDACTED'"),
        (r"""'line\nof "key"' "line\nof \"key\"" """, """'REDACTED' "REDACTED" """),
        ("in-a-url and of-dotenv and set-later", "REDACTED and REDACTED and REDACTED"),
        ("short customer abcd...", "short customer abcd..."),
    ],
)
def test_a_secret_is_hidden_also_if_it_is_cut_or_quoted(tmp_path, monkeypatch, text, shown):
    variables = {
        "PAY_TOKEN": "abcdefghijklmnop",
        "SIGNING_KEY": 'line\nof "key"',
        "DB": "pg://a:in-a-url@db/",
    }
    for name, value in (
        variables | {"PASSWORD": "short", "SORT_KEY": "customer", "PWD": str(tmp_path)}
    ).items():
        monkeypatch.setenv(name, value)
    (tmp_path / ".env").write_text("APP_SECRET=of-dotenv")
    secrets = SecretValues(tmp_path)
    monkeypatch.setenv("LATE_TOKEN", "set-later")
    assert secrets.hide(f"{text} {tmp_path}") == f"{shown} {tmp_path}"
