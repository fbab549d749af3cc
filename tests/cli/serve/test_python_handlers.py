"""`trinamo dev --function NAME` and `--trigger TABLE=HANDLER`: the cluster runs a project's Python handler."""

import json
import sys
from pathlib import Path

import boto3
import click
import pytest

from dynamodb.support.server import is_running, serving, wait_until
from trinamo.cli.serve.dev import dev, read_dev_server

WAIT_S = 60.0

TEMPLATE = """
Transform: AWS::Serverless-2016-10-31
Globals:
  Function:
    Timeout: 20
    Environment: {Variables: {LEVEL: 3, SUMS: other}}
Resources:
  Rides:
    Type: AWS::DynamoDB::Table
    Properties:
      TableName: rides
      BillingMode: PAY_PER_REQUEST
      AttributeDefinitions: [{AttributeName: id, AttributeType: S}]
      KeySchema: [{AttributeName: id, KeyType: HASH}]
      StreamSpecification: {StreamViewType: NEW_IMAGE}
  Sums:
    Type: AWS::Serverless::SimpleTable
    Properties: {TableName: sums}
  Fares:
    Type: AWS::Serverless::Function
    Properties:
      CodeUri: fare code/
      Handler: app.handler
      Environment: {Variables: {SUMS: !Ref Sums, QUEUE: !ImportValue queue}}
      Events:
        Changes:
          Type: DynamoDB
          Properties: {Stream: !GetAtt Rides.StreamArn, StartingPosition: TRIM_HORIZON, BatchSize: 1}
"""
COPY = """
import os, boto3, rates
sums = boto3.resource("dynamodb").Table(os.environ["SUMS"])

def handler(event, context):
    key = event["Records"][0]["dynamodb"]["Keys"]["id"]["S"]
    sums.put_item(Item={"id": key, "rate": rates.RATE, "by": context.function_name})
"""
MISBEHAVE = """
import logging, os, subprocess, sys, threading

def handler(event, context):
    key = event["Records"][0]["dynamodb"]["Keys"]["id"]["S"]
    if key == "hang":
        helper = subprocess.Popen([sys.executable, "-c", "import time; time.sleep(600)"])
        print("pids", os.getpid(), helper.pid)
        threading.Event().wait()
    elif key == "exit":
        os._exit(7)
    elif key == "raise":
        raise KeyError("fare\\x1b[2J")
    elif key == "print":
        os.write(1, b"\\x1b]0;title\\x07\\xff caf\\xc3\\xa9\\r\\n")
        logging.warning("stdin has %r", sys.stdin.read())
        print("x" * 3_000_000)
        print("line\\n" * 5000)
    else:
        print("done", key, end="")
"""


@pytest.fixture(autouse=True)
def _project(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    for name in "VIRTUAL_ENV", "AWS_REGION", "AWS_DEFAULT_REGION":
        monkeypatch.delenv(name, raising=False)
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "state"))
    write("template.yaml", TEMPLATE)
    write("fare code/app.py", COPY)
    write("fare code/rates.py", "RATE = 1\n")


def write(name, text):
    Path(name).parent.mkdir(parents=True, exist_ok=True)
    Path(name).write_text(text, encoding="utf-8")


def specs_of(*flags):
    with dev.make_context("dev", list(flags)) as context:
        context.params.pop("local", None)
        return read_dev_server(**context.params).config.triggers


def variables_of(handler):
    return handler.environment("http://127.0.0.1:1", "eu-west-1", None)


def client_of(server, region="us-east-1"):
    keys = {"aws_access_key_id": "any", "aws_secret_access_key": "any"}
    return boto3.client("dynamodb", region, endpoint_url=server.url, **keys)


def ride(server, key, region="us-east-1"):
    client_of(server, region).put_item(TableName="rides", Item={"id": {"S": key}})


def wait_for_output(server, text):
    wait_until(lambda: text in server.complaints(), f"the server has printed {text}", WAIT_S)


def rate_of(server, key, region="us-east-1"):
    db = client_of(server, region)

    def read():
        return db.get_item(TableName="sums", Key={"id": {"S": key}}).get("Item")

    wait_until(read, "the handler has written", WAIT_S)
    assert read()["by"] == {"S": "Fares"}
    return int(read()["rate"]["N"])


def test_sam_gives_the_handler_its_folder_variables_and_timeout(tmp_path, monkeypatch, capsys):
    monkeypatch.setenv("AWS_PROFILE", "production")
    monkeypatch.setenv("SUMS", "of the shell")
    [spec] = specs_of("--init", "template.yaml", "--function", "Fares")
    handler, variables = spec.handler, variables_of(spec.handler)
    assert (handler.function, handler.folder, handler.timeout_s) == (
        "app.handler",
        tmp_path / "fare code",
        20,
    )
    assert (variables["SUMS"], variables["LEVEL"], handler.program) == ("sums", "3", sys.executable)
    assert variables["AWS_ENDPOINT_URL_DYNAMODB"] == "http://127.0.0.1:1"
    assert not variables.keys() & {"AWS_PROFILE", "QUEUE"}
    assert "Fares runs without the variable QUEUE" in capsys.readouterr().err


SERVICE = """
service: taxi
provider: {name: aws, environment: {SUMS: sums}}
functions:
  fares:
    handler: code/app.handler
    events: [{stream: "arn:aws:dynamodb:us-east-1:000000000000:table/rides/stream/1"}]
"""
MODULE = """
data "archive_file" "code" {
  source_dir  = "${path.module}/code"
  output_path = "fares.zip"
}
resource "aws_lambda_function" "fares" {
  function_name = "taxi-fares"
  filename      = data.archive_file.code.output_path
  handler       = "app.handler"
  timeout       = 9
  environment {
    variables = { SUMS = "sums" }
  }
}
resource "aws_lambda_event_source_mapping" "rides" {
  event_source_arn  = "arn:aws:dynamodb:us-east-1:000000000000:table/rides/stream/1"
  function_name     = aws_lambda_function.fares.arn
  starting_position = "LATEST"
}
"""


@pytest.mark.parametrize(
    ("file", "text", "expected"),
    [
        ("serverless.yml", SERVICE, ("code.app.handler", "", 6)),
        ("main.tf", MODULE, ("app.handler", "code", 9)),
    ],
    ids=["serverless", "terraform"],
)
def test_other_formats_have_their_handlers_too(tmp_path, file, text, expected):
    write(f"infra/{file}", text)
    write("infra/code/app.py", "")
    [spec] = specs_of("--init", f"infra/{file}", "--function", "fares")
    function, folder, timeout_s = expected
    assert (spec.handler.function, spec.handler.timeout_s) == (function, timeout_s)
    assert spec.handler.folder == tmp_path / "infra" / folder
    assert variables_of(spec.handler)["SUMS"] == "sums"


def test_a_named_handler_keeps_the_settings_of_the_template(tmp_path):
    write("tools/debug.py", "")
    [spec] = specs_of("--init", "template.yaml", "--function", "Fares=tools/debug.show")
    assert (spec.handler.function, spec.handler.folder) == ("debug.show", tmp_path / "tools")
    assert (variables_of(spec.handler)["SUMS"], spec.mapping.batch_size) == ("sums", 1)


def test_a_function_whose_code_is_in_s3_needs_the_name_of_its_handler(tmp_path):
    packaged = TEMPLATE.replace("CodeUri: fare code/", "CodeUri: !Sub s3://${Bucket}/fares.zip")
    write("template.yaml", packaged + "Parameters: {Bucket: {Type: String}}")
    with pytest.raises(click.UsageError, match="no local folder with its code; write Fares=FOLDER/MODULE"):
        specs_of("--init", "template.yaml", "--function", "Fares")
    [spec] = specs_of("--init", "template.yaml", "--function", "Fares=fare code/app.handler")
    assert (spec.handler.folder, spec.handler.timeout_s) == (tmp_path / "fare code", 20)


def test_the_python_is_that_of_the_project(tmp_path, monkeypatch):
    program = "Scripts/python.exe" if sys.platform == "win32" else "bin/python"
    for name in ".venv", "active":
        write(f"{name}/{program}", "")
    flags = "--trigger", "rides=fare code/app.handler"
    assert Path(specs_of(*flags)[0].handler.program) == tmp_path / ".venv" / program
    monkeypatch.setenv("VIRTUAL_ENV", str(tmp_path / "active"))
    assert Path(specs_of(*flags)[0].handler.program) == tmp_path / "active" / program


def test_urls_and_files_keep_their_meaning():
    url = "http://127.0.0.1:1/app.handler"
    write("dev.py", "")
    write("stage=dev.json", json.dumps({"Table": "rides", "Function": url}))
    flags = "--trigger", "stage=dev.json", "--trigger", f"rides={url}", "--function", f"Fares={url}"
    assert [(each.url, each.handler) for each in specs_of("--init", "template.yaml", *flags)] == [
        (url, None)
    ] * 3


@pytest.mark.parametrize(
    ("flags", "line"),
    [
        (("--function", "Fares=app:handler"), "not an HTTP URL, or a handler such as app.handler"),
        (("--function", "Fares=app.py"), "name the function in that file, as in app.handler"),
        (("--function", "Fares=index.handler"), "no file fare code/index.py; a handler in another language"),
        (("--function", "Faers"), "the functions with a stream event source are Fares"),
        (("--trigger", "rides=app.handler"), "there is no file app.py"),
        (("--trigger", "triggers.json"), "a Function that is an HTTP URL"),
    ],
)
def test_a_handler_that_cannot_run_is_an_error(flags, line):
    write("triggers.json", json.dumps({"Table": "rides", "Function": "fare code/app.handler"}))
    with pytest.raises(click.UsageError, match=line):
        specs_of("--init", "template.yaml", *flags)


def test_a_template_alone_has_no_trigger_and_names_the_flag(capsys):
    assert specs_of("--init", "template.yaml") == ()
    assert "Fares receives changes from rides only with --function Fares\n" in capsys.readouterr().err


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "ending"), [("old.py", "app.py was not found\n"), ("app.rb", "Fares=URL\n")]
)
def test_the_note_names_a_handler_file_that_is_missing(capsys, name, ending):
    Path("fare code/app.py").rename(f"fare code/{name}")
    specs_of("--init", "template.yaml")
    assert ending in capsys.readouterr().err


@pytest.mark.slow
def test_only_the_flags_start_code():
    write("fare code/app.py", "open('started', 'w')")
    write("other.py", "def handler(event, context):\n    print('called')")
    with serving("--init", "template.yaml", "--trigger", "rides=other.handler") as server:
        box = server.change("sandboxes")
        for name in "Function", "OnFailure":
            members = {"Table": "rides", name: "fare code/app.handler"}
            status, response = server.try_change(f"sandboxes/{box['id']}/triggers", **members)
            assert (status, f"{name} must be an HTTP URL" in str(response)) == (400, True)
        assert server.try_change("triggers", Table="rides", Function="fare code/app.handler")[0] >= 400
        ride(server, "a")
        wait_for_output(server, "other.handler | called")
    assert list(Path().rglob("started")) == []


@pytest.mark.slow
def test_a_handler_writes_to_the_cluster_and_is_reloaded_after_each_edit():
    region = "eu-west-1"
    flags = "--init", "template.yaml", "--parameter", f"AWS::Region={region}", "--function", "Fares"
    with serving(*flags) as server:
        ride(server, "a", region)
        assert rate_of(server, "a", region) == 1
        write("fare code/rates.py", "RATE = (\n")
        ride(server, "b", region)
        wait_until(
            lambda: max(each["failures"] for each in server.view("triggers")["triggers"]) > 2, "", WAIT_S
        )
        trigger = server.view("triggers")["triggers"][0]
        assert trigger["last_error"].startswith("SyntaxError")
        assert trigger["handler"] == f"app.handler in {Path('fare code').resolve()}"
        write("fare code/rates.py", "RATE = 2\n")
        assert rate_of(server, "b", region) == 2
        assert server.stop() == 0
        assert server.complaints().count("Fares | SyntaxError") == 1
        assert "bootstrap" not in server.complaints()


@pytest.mark.slow
def test_a_handler_runs_with_processes():
    with serving("--init", "template.yaml", "--function", "Fares", "--processes") as server:
        ride(server, "a")
        assert rate_of(server, "a") == 1
        assert server.stop() == 0


@pytest.mark.slow
def test_a_handler_runs_with_an_upstream(monkeypatch):
    for name in "AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY":
        monkeypatch.setenv(name, "any")
    flags = "--init", "template.yaml", "--function", "Fares"
    with serving("--nodes", "1") as upstream, serving(*flags, "--upstream", upstream.url) as server:
        ride(server, "a")
        assert rate_of(server, "a") == rate_of(upstream, "a") == 1


def pids_in(output):
    return [int(each) for each in output.rpartition("| pids ")[2].split()[:2]]


@pytest.mark.slow
def test_a_handler_that_misbehaves_fails_only_its_call():
    settings = "BatchSize: 1, MaximumRetryAttempts: 0"
    write("template.yaml", TEMPLATE.replace("Timeout: 20", "Timeout: 2").replace("BatchSize: 1", settings))
    write("fare code/app.py", MISBEHAVE)
    with serving("--init", "template.yaml", "--function", "Fares") as server:
        for key, line in (
            ("hang", "Task timed out after 2.00 seconds"),
            ("exit", "The handler's process exited with status 7"),
            ("raise", "KeyError: 'fare\\x1b[2J'"),
            ("print", "(the output after 1,000 lines of this call is left out)"),
            ("last", "done last"),
        ):
            ride(server, key)
            wait_for_output(server, f"Fares | {line}\n")
        output = server.complaints()
        wait_until(lambda: not any(map(is_running, pids_in(output))), "the hang has ended", WAIT_S)
    assert "Fares | \\x1b]0;title\\x07\\xff café\n" in output
    assert "Fares | [WARNING] stdin has ''\n" in output
    assert output.replace("\n", "").isprintable()
    assert len(output) < 40_000


@pytest.mark.slow
@pytest.mark.parametrize("end", ["stop", "kill"])
def test_a_handler_that_hangs_ends_with_the_server(end):
    write("fare code/app.py", MISBEHAVE)
    with serving("--init", "template.yaml", "--function", "Fares", "--nodes", "1") as server:
        ride(server, "hang")
        wait_for_output(server, "| pids ")
        assert not getattr(server, end)()
        pids = pids_in(server.complaints())
    wait_until(lambda: not any(map(is_running, pids)), "the handler has ended", WAIT_S)


def test_a_handler_without_a_template_follows_its_table_in_the_region_of_the_server(monkeypatch):
    def regions(*flags):
        return [each.region for each in specs_of(*flags)]

    monkeypatch.setenv("AWS_REGION", "eu-west-1")
    flags = "--trigger", "rides=fare code/app.handler"
    assert regions(*flags) == regions(*flags, "--init", "template.yaml") == [None, "eu-west-1"]
    assert regions(*flags, "--shared") == regions("--trigger", "rides=http://127.0.0.1:1/") == [None]
