"""The dev cluster runs a Python handler on Windows."""

import sys

import pytest

from cli.calls import output_of
from windows.console import in_console, press_ctrl_c, trinamo

pytestmark = [pytest.mark.slow, pytest.mark.skipif(sys.platform != "win32", reason="see tools/test-windows")]

TEMPLATE = """
Resources:
  Rides:
    Type: AWS::DynamoDB::Table
    Properties:
      TableName: rides
      BillingMode: PAY_PER_REQUEST
      AttributeDefinitions: [{AttributeName: id, AttributeType: S}]
      KeySchema: [{AttributeName: id, KeyType: HASH}]
      StreamSpecification: {StreamViewType: KEYS_ONLY}
  Fares:
    Type: AWS::Serverless::Function
    Properties:
      Handler: app.handler
      Timeout: 2
      Events:
        Changes: {Type: DynamoDB, Properties: {Stream: !GetAtt Rides.StreamArn, StartingPosition: TRIM_HORIZON}}
"""
HEAD = "import threading\ndef handler(event, context):\n    "


def read_until(server, text):
    lines = []
    for line in server.stdout:
        if text in line:
            return line
        lines.append(line)
    raise AssertionError("".join(lines))


def test_a_handler_times_out_prints_and_is_reloaded(tmp_path, monkeypatch):
    folder = tmp_path / "my project 東"
    folder.mkdir()
    monkeypatch.chdir(folder)
    monkeypatch.setenv("AWS_EC2_METADATA_DISABLED", "true")
    for name in "AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY":
        monkeypatch.setenv(name, "any")
    (folder / "template.yaml").write_text(TEMPLATE, encoding="utf-8")
    source = folder / "app.py"
    source.write_text(HEAD + "threading.Event().wait()", encoding="utf-8")
    with in_console(
        trinamo("dev", "--port", "0", "--init", "template.yaml", "--function", "Fares")
    ) as server:
        url = read_until(server, "trinamo ready: ").split()[2]
        output_of("item", "put", "rides", '{"id": "東京"}', "--endpoint", url)
        read_until(server, "Fares | Task timed out after 2.00 seconds")
        source.write_text(HEAD + "print(event['Records'][0]['dynamodb']['Keys'])", encoding="utf-8")
        read_until(server, "Fares | {'id': {'S': '東京'}}\n")
        source.write_text(HEAD + "print('edited')", encoding="utf-8")
        output_of("item", "put", "rides", '{"id": "b"}', "--endpoint", url)
        read_until(server, "Fares | edited\n")
        assert press_ctrl_c(server) == (0, "")
