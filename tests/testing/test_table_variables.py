"""`dynamodb_variables` sets the variables by which a template's functions find their tables."""

import pytest

from dynamodb.support.server import serving
from testing.fresh_project import pytest_run, write

pytestmark = pytest.mark.slow

TEMPLATE = """
Transform: AWS::Serverless-2016-10-31
Parameters:
  Stage: {Type: String, Default: dev}
Globals:
  Function:
    Runtime: python3.12
    Environment:
      Variables: {TABLE_NAME: !Ref Tickets, LOG_LEVEL: info}
Resources:
  Tickets:
    Type: AWS::DynamoDB::Table
    Properties:
      TableName: !Sub tickets-${Stage}
      BillingMode: PAY_PER_REQUEST
      AttributeDefinitions: [{AttributeName: id, AttributeType: S}]
      KeySchema: [{AttributeName: id, KeyType: HASH}]
      StreamSpecification: {StreamViewType: KEYS_ONLY}
  Archive:
    Type: AWS::Serverless::SimpleTable
  Open:
    Type: AWS::Serverless::Function
    Properties:
      Handler: app.open_ticket
      Environment:
        Variables:
          TABLE_ARN: !GetAtt Tickets.Arn
          STREAM_ARN: !GetAtt Tickets.StreamArn
          TARGET: !Ref Tickets
  Close:
    Type: AWS::Serverless::Function
    Properties:
      Handler: app.close_ticket
      Environment:
        Variables: {ARCHIVE: !Ref Archive, TARGET: !Ref Archive}
"""
SAM_PROJECT = {
    "template.yaml": TEMPLATE,
    "app.py": """
import os, boto3
tickets = boto3.resource("dynamodb").Table(os.environ["TABLE_NAME"])
def open_ticket(event, context):
    tickets.put_item(Item={"id": event["id"]})
""",
    "conftest.py": "import app",
    "tests/test_app.py": """
import os, boto3, pytest, app
@pytest.mark.parametrize("id_", "ab")
def test_open(id_):
    app.open_ticket({"id": id_}, None)
    assert app.tickets.scan(ConsistentRead=True)["Items"] == [{"id": id_}]
    assert boto3.client("dynamodb").scan(TableName=os.environ["TABLE_ARN"], ConsistentRead=True)["Count"] == 1
""",
}
TABLES, VARIABLES = "-odynamodb_tables=template.yaml", "-odynamodb_variables=true"
ACCOUNT = "-odynamodb_account=111111111111"
SHELL = {"AWS_DEFAULT_REGION": "eu-west-1", "AWS_ACCESS_KEY_ID": "222222222222", "AWS_SECRET_ACCESS_KEY": "a"}
HINT = "add the setting dynamodb_variables = true"
VALUES = """
import os
def test_values():
    assert (os.environ["TABLE_NAME"], os.environ["ARCHIVE"]) == ("tickets-test", "mine")
    assert not {"LOG_LEVEL", "TARGET", "STREAM_ARN"} & os.environ.keys()
def test_removed(monkeypatch):
    monkeypatch.delenv("TABLE_NAME")
    os.environ["TABLE_NAME"]
def test_two_values(): os.environ["TARGET"]
def test_stream(): os.environ["STREAM_ARN"]
"""


def test_workers_get_the_variables_that_have_one_value_and_are_missing(tmp_path):
    write(tmp_path, SAM_PROJECT | {"test_values.py": VALUES})
    flags = TABLES, VARIABLES, ACCOUNT, "-odynamodb_parameters=Stage=test", "-n2"
    printed = pytest_run(tmp_path, *flags, ARCHIVE="mine")
    assert "3 failed, 3 passed" in printed, printed
    assert "cannot set TARGET, because the template's functions have different values" in printed
    assert "cannot set STREAM_ARN, because a stream" in printed
    assert printed.count("dynamodb_variables") == 2


@pytest.mark.soak_cases("sandbox")
@pytest.mark.parametrize("flags", [[ACCOUNT], [ACCOUNT, "-n2"]], ids=["account", "sandbox"])
def test_the_variables_lead_to_the_tables_at_a_running_server(tmp_path, flags):
    write(tmp_path, SAM_PROJECT)
    with serving("--nodes", "1") as server:
        endpoint = f"-odynamodb_endpoint={server.url}"
        printed = pytest_run(tmp_path, TABLES, VARIABLES, endpoint, *flags, **SHELL)
    assert "2 passed in" in printed, printed


@pytest.mark.parametrize("conftest", ["import app", ""], ids=["conftest", "collection"])
def test_an_import_that_misses_a_variable_names_the_setting(tmp_path, conftest):
    write(tmp_path, SAM_PROJECT | {"conftest.py": conftest})
    printed = pytest_run(tmp_path, TABLES)
    assert printed.count(HINT) == 1, printed


def test_a_variable_that_the_project_removes_stays_removed(tmp_path):
    files = {
        "template.yaml": TEMPLATE,
        "conftest.py": "import os\ndel os.environ['TABLE_NAME']",
        "test_default.py": "import os\nos.environ['LATER'] = '1'\n"
        "def test_it(): assert 'TABLE_NAME' not in os.environ and 'ARCHIVE' in os.environ",
    }
    write(tmp_path, files)
    assert "1 passed in" in (printed := pytest_run(tmp_path, TABLES, VARIABLES)), printed


OTHER_ERRORS = """
import os
def test_another_variable(): os.environ["LOG_LEVEL"]
def test_a_dictionary(): {}["TABLE_NAME"]
def test_a_handled_error():
    try:
        os.environ["TABLE_NAME"]
    except KeyError:
        assert 1 == 2
def test_the_only_one(): os.environ["ARCHIVE"]
"""


def test_only_a_missing_variable_of_a_table_gets_the_hint(tmp_path):
    write(tmp_path, {"template.yaml": TEMPLATE, "test_a.py": OTHER_ERRORS})
    printed = pytest_run(tmp_path, TABLES)
    assert "4 failed" in printed, printed
    assert printed.count("dynamodb_variables") == 1
    assert "gives ARCHIVE to its functions" in printed


@pytest.mark.parametrize(
    ("flags", "message"), [([], "needs the setting dynamodb_tables"), ([TABLES], "template.yaml")]
)
def test_the_setting_without_a_template_is_rejected_in_one_line(tmp_path, flags, message):
    [line] = pytest_run(tmp_path, VARIABLES, *flags).strip().splitlines()
    assert message in line


def test_a_project_may_replace_the_environment_with_a_dict_before_the_run_begins(tmp_path):
    own = "import os\nos.environ = dict(os.environ)"
    write(tmp_path, {"own_environment.py": own, "test_a.py": "def test_a(dynamodb_url): pass"})
    printed = pytest_run(tmp_path, "-p", "own_environment")
    assert "1 passed" in printed, printed


def test_a_missing_parameter_names_the_setting_and_the_file_that_has_it(tmp_path):
    samconfig = '[default.deploy.parameters]\nparameter_overrides = "Stage=qa"\n'
    marked = '@pytest.mark.dynamodb(tables=["template.yaml"])\ndef test_a(): pass'
    files = {"template.yaml": TEMPLATE.replace(", Default: dev", ""), "samconfig.toml": samconfig}
    write(tmp_path, files | {"test_a.py": f"import pytest\n{marked}"})
    for flags in [TABLES], [TABLES, VARIABLES]:
        printed = pytest_run(tmp_path, *flags)
        assert "(add Stage=… to the setting dynamodb_parameters)" in printed, printed
        assert "samconfig.toml has a value for it, but is not used" in printed
    assert '(parameters={"Stage": "…"})' in pytest_run(tmp_path)


STAGED = """
service: desk
provider:
  name: aws
  region: eu-west-1
  stage: ${env:STAGE, 'dev'}
  environment: {TABLE_NAME: !Ref Tickets, TABLE_ARN: !GetAtt Tickets.Arn, LEVEL: info, THEME: dark}
resources:
  Resources:
    Tickets:
      Type: AWS::DynamoDB::Table
      Properties:
        TableName: tickets-${sls:stage}
        BillingMode: PAY_PER_REQUEST
        AttributeDefinitions: [{AttributeName: id, AttributeType: S}]
        KeySchema: [{AttributeName: id, KeyType: HASH}]
"""
SETS_STAGE = 'import os\nos.environ["STAGE"] = "qa"\n'


def run_staged(tmp_path, files, **variables):
    write(tmp_path, SAM_PROJECT | {"serverless.yml": STAGED} | files)
    return pytest_run(tmp_path, "-odynamodb_tables=serverless.yml", VARIABLES, **variables)


def test_the_variables_follow_a_stage_of_conftest_in_any_region(tmp_path):
    plain = 'import app\ndef test_wrong():\n    assert app.tickets.scan()["Count"] == 1'
    printed = run_staged(tmp_path, {"conftest.py": SETS_STAGE, "tests/test_plain.py": plain})
    assert "1 failed, 2 passed" in printed, printed
    assert "assert 0 == 1" in printed
    assert "dynamodb_" not in printed
    assert "--dynamodb-seed" not in printed


def test_a_variable_that_named_no_table_is_explained(tmp_path):
    printed = run_staged(tmp_path, {"conftest.py": f"{SETS_STAGE}import app"})
    assert "set TABLE_NAME for the table tickets-dev, but the environment changed later" in printed, printed
    printed = run_staged(tmp_path, {"conftest.py": ""}, TABLE_NAME="tickets-prod")
    assert "TABLE_NAME names tickets-prod, but the template's table is tickets-dev" in printed, printed


def test_another_variable_of_the_template_is_explained(tmp_path):
    tests = 'import os\ndef test_a(): os.environ["LEVEL"]\ndef test_b(): os.environ["UNDECLARED"]'
    printed = run_staged(tmp_path, {"tests/test_app.py": tests})
    assert printed.count("your template gives") == 1, printed
    assert 'os.environ.setdefault("LEVEL", …). Its other variables without a value: THEME' in printed


def test_a_plugin_that_imports_the_project_early_finds_the_variables(tmp_path):
    """pytest-django loads its settings in this hook. A plugin that is registered later comes first."""
    early = "def pytest_load_initial_conftests():\n    import os\n    os.environ['TABLE_NAME']\n"
    write(tmp_path, SAM_PROJECT | {"early.py": early})
    printed = pytest_run(tmp_path, TABLES, VARIABLES, PYTEST_PLUGINS="early", PYTHONPATH=str(tmp_path))
    assert "2 passed" in printed, printed


def test_two_spellings_of_an_arn_are_one_value_in_the_account_of_the_tests(tmp_path):
    spelled = '!Sub "arn:aws:dynamodb:${AWS::Region}:${AWS::AccountId}:table/${Tickets}"'
    template = TEMPLATE.replace("{ARCHIVE: ", f"{{TABLE_ARN: {spelled}, ARCHIVE: ")
    test = "import os\ndef test_arn():\n    assert os.environ['TABLE_ARN'].endswith(':111111111111:table/tickets-dev')"
    write(tmp_path, {"template.yaml": template, "test_arn.py": test})
    assert "1 passed" in pytest_run(tmp_path, TABLES, VARIABLES, ACCOUNT)
