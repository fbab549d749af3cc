"""A trigger's function is judged by what it tells its trigger, whether or not its test notices a lost record."""

import pytest

from testing.chaos.chaos_runs import run
from testing.fresh_project import write

pytestmark = pytest.mark.slow

FUNCTION = """
def {}(event, context):
    for record in event["Records"]:
        try:
            copies().put_item(Item={{"id": record["dynamodb"]["Keys"]["id"]["S"]}})
        except Exception:
            {}
"""
ON_ERROR = {
    "drops": "continue",
    "drops_by_template": "continue",
    "raises": "raise",
    "reports": 'return {"batchItemFailures": [{"itemIdentifier": record["dynamodb"]["SequenceNumber"]}]}',
}
ON_ERROR["reports_in_vain"] = ON_ERROR["reports"]
APP = """
import boto3

def copies():
    return boto3.resource("dynamodb").Table("copies")
""" + "".join(FUNCTION.format(*each) for each in ON_ERROR.items())
TABLE = """
  {0}:
    Type: AWS::DynamoDB::Table
    Properties:
      TableName: {0}
      BillingMode: PAY_PER_REQUEST
      AttributeDefinitions: [{{AttributeName: id, AttributeType: S}}]
      KeySchema: [{{AttributeName: id, KeyType: HASH}}]
      StreamSpecification: {{StreamViewType: KEYS_ONLY}}"""
TEMPLATE = f"""
Transform: AWS::Serverless-2016-10-31
Resources:{"".join(map(TABLE.format, ("orders", "returns", "copies")))}
  Copy:
    Type: AWS::Serverless::Function
    Properties:
      CodeUri: .
      Handler: app.drops_by_template
      Policies: [{{DynamoDBCrudPolicy: {{TableName: !Ref copies}}}}]
      Events:
        Changes:
          Type: DynamoDB
          Properties: {{Stream: !GetAtt returns.StreamArn, StartingPosition: TRIM_HORIZON}}
"""
TESTS = """
import app, boto3, pytest

def check(table, trigger):
    for name in "ab":
        boto3.resource("dynamodb").Table(table).put_item(Item={"id": name})
    trigger.caught_up()
    assert boto3.resource("dynamodb").Table("copies").scan()["Count"] == 2

@pytest.mark.parametrize("name", ["drops", "raises", "reports"])
def test_trigger(dynamodb_cluster, name):
    check("orders", dynamodb_cluster.trigger("orders", getattr(app, name), report_failures=True))

def test_trigger_that_ignores_the_reply(dynamodb_cluster):
    check("orders", dynamodb_cluster.trigger("orders", app.reports_in_vain))

def test_template(dynamodb_functions):
    check("returns", dynamodb_functions)
"""


def test_only_a_function_that_hides_its_failure_is_reported_and_none_hangs(tmp_path):
    write(tmp_path, {"app.py": APP, "template.yaml": TEMPLATE, "test_app.py": TESTS})
    settings = "-odynamodb_tables=template.yaml", "-odynamodb_functions=Copy"
    result = run(tmp_path, "--dynamodb-chaos-only=swallowed_error", *settings)
    found = {each.function: " ".join(each.text.split()) for each in result.findings}
    assert found.keys() == {"drops", "drops_by_template", "reports_in_vain"}, result.output
    assert all("its trigger retry" in each and "not what the call" not in each for each in found.values()), (
        found
    )
    assert "did not finish" not in result.output
