"""`trinamo dev` names the variables by which the template's functions find their tables."""

import pytest

from dynamodb.support.server import serving

TEMPLATE = """
Parameters:
  Name: {Type: String, Default: sesame, NoEcho: true}
Resources:
  Gym9A1D5385: {Type: AWS::Serverless::SimpleTable}
  Hidden: {Type: AWS::Serverless::SimpleTable, Properties: {TableName: !Ref Name}}
  Api:
    Type: AWS::Serverless::Function
    Properties: {Environment: {Variables: {TABLE_NAME: !Ref Gym9A1D5385, LEVEL: debug, OTHER: !Ref Hidden}}}
"""


@pytest.mark.slow
def test_only_the_variables_of_tables_are_named(tmp_path):
    (tmp_path / "template.yaml").write_text(TEMPLATE, encoding="utf-8")
    with serving("--nodes", "1", "--init", str(tmp_path / "template.yaml")) as server:
        assert "gives its functions TABLE_NAME=Gym9A1D5385, OTHER=REDACTED\n" in server.complaints()
