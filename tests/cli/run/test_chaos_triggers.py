"""`trinamo run --chaos` repeats the deliveries of the server's triggers, also for a test without an adapter."""

import json
import subprocess
import sys

import pytest

from own_settings import neutral_environment

TABLES = [
    {
        "TableName": name,
        "BillingMode": "PAY_PER_REQUEST",
        "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "S"}],
        "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
        "StreamSpecification": {"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"},
    }
    for name in ("orders", "totals")
]
HANDLER = """
import json, os, urllib.request

def send(operation, **body):
    headers = {
        "Content-Type": "application/x-amz-json-1.0",
        "X-Amz-Target": f"DynamoDB_20120810.{operation}",
        "X-Amz-Date": "20270101T000000Z",
        "Authorization": "AWS4-HMAC-SHA256 Credential=test/20270101/us-east-1/dynamodb/aws4_request,"
        " SignedHeaders=host, Signature=0",
    }
    request = urllib.request.Request(os.environ["AWS_ENDPOINT_URL_DYNAMODB"], json.dumps(body).encode(), headers)
    return json.load(urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request))

def handler(event, context):
    values = {":one": {"N": "1"}}
    send("UpdateItem", TableName="totals", Key={"id": {"S": "all"}}, UpdateExpression=UPDATE, ExpressionAttributeValues=values)
"""
BY_PROCESS = """
import time
from app import send

send("PutItem", TableName="orders", Item={"id": {"S": "a"}})
while "Item" not in send("GetItem", TableName="totals", Key={"id": {"S": "all"}}):
    time.sleep(0.05)
"""
BY_URL = """
import http.server, json, os, threading, urllib.request
from app import handler, send

def control(path, method="POST", **body):
    url = f"{os.environ['TRINAMO_URL']}/_trinamo/sandboxes{path}"
    headers = {"Content-Type": "application/json"}
    request = urllib.request.Request(url, json.dumps(body).encode(), headers, method=method)
    return json.load(urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request))

class Function(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        handler(self.rfile.read(int(self.headers["Content-Length"])), None)
        self.send_response(204)
        self.end_headers()

server = http.server.HTTPServer(("127.0.0.1", 0), Function)
threading.Thread(target=server.serve_forever, daemon=True).start()
box = control("", name="counting")["id"]
os.environ["AWS_ENDPOINT_URL_DYNAMODB"] += f"/_account/{box}"
control(f"/{box}/triggers", Table="orders", Function=f"http://127.0.0.1:{server.server_port}/")
send("PutItem", TableName="orders", Item={"id": {"S": "a"}})
control(f"/{box}/catch-up")
control(f"/{box}", "DELETE", outcome="passed")
"""


@pytest.mark.slow
@pytest.mark.parametrize(("update", "status"), [("ADD n :one", 1), ("SET n = :one", 0)])
@pytest.mark.parametrize(
    ("test", "flags"), [(BY_PROCESS, ["--trigger=orders=app.handler"]), (BY_URL, [])], ids=["process", "URL"]
)
def test_only_a_function_that_counts_twice_is_reported(tmp_path, test, flags, update, status):
    (tmp_path / "tables.json").write_text(json.dumps({"tables": TABLES}))
    (tmp_path / "app.py").write_text(f"UPDATE = {update!r}\n{HANDLER}")
    (tmp_path / "check.py").write_text(test)
    run = ["run", "--init=tables.json", "--chaos", "--chaos-only=duplicate_records", *flags]
    ended = subprocess.run(
        [sys.executable, "-m", "trinamo.cli.main", *run, "--", sys.executable, "check.py"],
        cwd=tmp_path,
        env=neutral_environment(),
        capture_output=True,
        text=True,
        check=False,
    )
    assert (ended.returncode, "[duplicate_records]" in ended.stderr) == (status, bool(status)), ended.stderr
    assert "fit no request" not in ended.stderr
