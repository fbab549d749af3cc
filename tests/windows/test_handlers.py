"""The dev cluster runs Python and Node.js handlers on Windows."""

import shutil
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
PYTHON = "import threading\ndef handler(event, context):\n    "
JAVASCRIPT = "const print = console.log;\nexport const handler = async (event) => "
NEEDS_NODE = pytest.mark.skipif(shutil.which("node") is None, reason="node is not installed")


def read_until(server, text):
    lines = []
    for line in server.stdout:
        if text in line:
            return line
        lines.append(line)
    raise AssertionError("".join(lines))


@pytest.mark.parametrize(
    ("file", "head", "hang"),
    [
        ("app.py", PYTHON, "threading.Event().wait()"),
        pytest.param("app.mjs", JAVASCRIPT, "{ for (;;); }", marks=NEEDS_NODE),
    ],
    ids=["python", "node"],
)
def test_a_handler_times_out_prints_and_is_reloaded(tmp_path, monkeypatch, file, head, hang):
    folder = tmp_path / "my project 東"
    folder.mkdir()
    monkeypatch.chdir(folder)
    monkeypatch.setenv("AWS_EC2_METADATA_DISABLED", "true")
    for name in "AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY":
        monkeypatch.setenv(name, "any")
    (folder / "template.yaml").write_text(TEMPLATE, encoding="utf-8")
    source = folder / file
    source.write_text(head + hang, encoding="utf-8")
    with in_console(
        trinamo("dev", "--port", "0", "--init", "template.yaml", "--function", "Fares")
    ) as server:
        url = read_until(server, "trinamo ready: ").split()[2]
        output_of("item", "put", "rides", '{"id": "東京"}', "--endpoint", url)
        read_until(server, "Fares | Task timed out after 2.00 seconds")
        source.write_text(
            head + "print(event['Records'][0]['dynamodb']['Keys']['id']['S'])", encoding="utf-8"
        )
        read_until(server, "Fares | 東京\n")
        source.write_text(head + "print('edited')", encoding="utf-8")
        output_of("item", "put", "rides", '{"id": "b"}', "--endpoint", url)
        read_until(server, "Fares | edited\n")
        assert press_ctrl_c(server) == (0, "")
