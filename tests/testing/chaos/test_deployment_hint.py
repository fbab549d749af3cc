"""The summary speaks of the deployment only to those who have a template, or who ask."""

import pytest

from testing.chaos.chaos_runs import run
from testing.fresh_project import write

pytestmark = pytest.mark.slow

FILES = {
    "app.py": """
import boto3

def save(key):
    boto3.resource("dynamodb", "us-east-1").Table("notes").put_item(Item={"id": key})
""",
    "test_app.py": """
import app, pytest
from tables import table

@pytest.mark.dynamodb(tables=[table("notes")])
def test_save():
    app.save("a")
""",
}
HINT = "no usable infrastructure template was found"


def summary(folder, *arguments, files=None):
    write(folder, FILES | (files or {}))
    output = run(folder, "--dynamodb-chaos", *arguments, is_short=True).output
    assert "chaos examined" in output, output
    return output


def test_a_project_without_a_template_hears_nothing_of_deployment(tmp_path):
    assert "deploy" not in summary(tmp_path).partition("chaos examined")[2]


# The first -v only cancels the -q of `run`.
@pytest.mark.parametrize("flag", ["-vv", "--dynamodb-chaos-only=table_mismatch"])
def test_the_hint_appears_on_request(tmp_path, flag):
    output = summary(tmp_path, flag)
    assert HINT in output
    remedy = "if you deploy with SAM, CloudFormation, CDK, Serverless or Terraform, name the templates"
    assert (remedy if flag == "-vv" else "(-vv says which and why)") in output


def test_the_hint_appears_if_a_named_template_is_of_no_use(tmp_path):
    files = {"empty.yaml": "Resources: {Jobs: {Type: 'AWS::SQS::Queue'}}"}
    assert HINT in summary(tmp_path, "-o", "dynamodb_deployment=empty.yaml", files=files)
