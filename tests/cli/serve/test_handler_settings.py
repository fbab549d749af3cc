"""A Python handler gets the variables, the time zone, the name, the memory and the logging that it has on Lambda."""

import json
import os
import re
import shlex
import shutil
from pathlib import Path

import botocore.session
import pytest

from cli.serve.test_python_handlers import (
    MODULE,
    SERVICE,
    TEMPLATE,
    WAIT_S,
    client_of,
    ride,
    specs_of,
    variables_of,
    wait_for_output,
    write,
)
from dynamodb.support.server import serving, wait_until
from s3.moto_server import serving_s3
from trinamo.server.launch import hints

DOCS = Path(__file__).parents[3] / "docs"
FLAGS = ("--init", "template.yaml", "--function", "Fares")
OTHERS = """
  Jobs: {Type: AWS::SQS::Queue}
  Logs:
    Type: AWS::Serverless::SimpleTable
    Properties: {TableName: !Sub "${Jobs}-logs"}
Parameters: {Size: {Type: Number}}
"""


@pytest.fixture(autouse=True)
def _project(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    for name in "VIRTUAL_ENV", "AWS_REGION", "AWS_DEFAULT_REGION", "AWS_ENDPOINT_URL", "QUEUE", "TZ":
        monkeypatch.delenv(name, raising=False)
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "state"))
    write("fare code/app.py", "")


def declare(*properties, queue="jobs"):
    text = TEMPLATE.replace("Handler:", "\n      ".join([*properties, "Handler:"]))
    write("template.yaml", text.replace("!ImportValue queue", queue) + OTHERS)


def handler_of(*flags):
    return specs_of(*FLAGS, *flags)[0].handler


@pytest.mark.parametrize(
    ("written", "parameter"),
    [
        ("!Ref Jobs", "Jobs"),
        ("!GetAtt Jobs.Arn", "Jobs.Arn"),
        ("!Sub '${Jobs.QueueUrl}'", "Jobs.QueueUrl"),
        ("!Ref 'AWS::StackName'", "AWS::StackName"),
    ],
)
def test_a_parameter_wins_over_the_shell_and_the_shell_over_a_stand_in(
    monkeypatch, capsys, written, parameter
):
    declare(queue=written)
    assert variables_of(handler_of())["QUEUE"]
    assert f"the variable QUEUE of Fares has a stand-in for {parameter}," in capsys.readouterr().err
    monkeypatch.setenv("QUEUE", "shell")
    assert variables_of(handler_of())["QUEUE"] == "shell"
    given = handler_of("--parameter", f"{parameter}=given", "--parameter", "Typo=1")
    assert variables_of(given)["QUEUE"] == "given"
    notes = capsys.readouterr().err
    assert "only known on AWS" not in notes
    assert re.findall("no table needs the parameter (.*)", notes) == ["Typo"]


@pytest.mark.parametrize("written", ["!Sub '${Logs}/x'", "!Sub '${Jobs}-logs'"])
def test_the_name_of_a_table_wins_over_the_shell_even_if_it_has_a_stand_in(monkeypatch, written):
    monkeypatch.setenv("QUEUE", "shell")
    declare(queue=written)
    assert variables_of(handler_of())["QUEUE"].startswith("Jobs-logs")


def test_a_random_name_of_terraform_is_named(capsys):
    write("main.tf", MODULE.replace('"sums"', "random_pet.bucket.id") + 'resource "random_pet" "bucket" {}\n')
    write("code/app.py", "")
    specs_of("--init", "main.tf", "--function", "fares")
    assert "random_pet.bucket.id is random" in capsys.readouterr().err


def test_the_shells_time_zone_counts_only_without_a_template(monkeypatch):
    def without_template():
        return variables_of(specs_of("--trigger", "rides=fare code/app.handler")[0].handler)["TZ"]

    assert without_template() == "UTC"
    monkeypatch.setenv("TZ", "EST5")
    declare()
    assert (without_template(), variables_of(handler_of())["TZ"]) == ("EST5", "UTC")
    declare(queue="jobs, TZ: CET-1")
    assert variables_of(handler_of())["TZ"] == "CET-1"


@pytest.mark.parametrize("memory", ["!Ref Size", "large", "[1]"])
def test_unreadable_settings_are_notes(capsys, memory):
    declare("FunctionName: !ImportValue name", f"MemorySize: {memory}", "LoggingConfig: loud")
    handler = handler_of()
    assert (handler.function_name, handler.memory_mb) == ("Fares", "128")
    assert capsys.readouterr().err.count("Fares runs with the default") == 3


LOGGING_SERVICE = SERVICE.replace("name: aws,", "name: aws, logs: {lambda: {applicationLogLevel: WARN}},")
LOGGING_MODULE = MODULE.replace(
    "= 9", '= 9\nmemory_size = 256\nlogging_config {\napplication_log_level = "WARN"\n}'
)


@pytest.mark.parametrize(
    ("file", "text", "expected"),
    [
        ("serverless.yml", LOGGING_SERVICE, ("taxi-dev-fares", "1024", "WARN")),
        ("serverless.yml", SERVICE + "    name: own\n    memorySize: 300\n", ("own", "300", None)),
        ("main.tf", LOGGING_MODULE, ("taxi-fares", "256", "WARN")),
        ("main.tf", MODULE, ("taxi-fares", "128", None)),
    ],
    ids=["provider", "function", "terraform", "defaults"],
)
def test_other_formats_have_these_settings_too(capsys, file, text, expected):
    write(file, text)
    write("code/app.py", "")
    handler = specs_of("--init", file, "--function", "fares")[0].handler
    assert (
        handler.function_name,
        handler.memory_mb,
        variables_of(handler).get("AWS_LAMBDA_LOG_LEVEL"),
    ) == expected
    assert "runs with the default" not in capsys.readouterr().err


@pytest.mark.parametrize(("seconds", "is_named"), [(1, False), (45, True)])
def test_a_long_batching_window_is_named(capsys, seconds, is_named):
    write("template.yaml", TEMPLATE.replace("BatchSize: 1", f"MaximumBatchingWindowInSeconds: {seconds}"))
    handler_of()
    assert (f"waits up to {seconds} seconds" in capsys.readouterr().err) == is_named


def test_the_note_for_a_zipped_function_names_both_forms(capsys):
    write("template.yaml", TEMPLATE.replace("fare code/", "fares.zip"))
    specs_of("--init", "template.yaml")
    assert "Fares=URL, or for Python with --function Fares=FOLDER/MODULE.FUNCTION" in capsys.readouterr().err


REPORT = """
import logging, os, boto3, of_layer

def handler(event, context):
    logging.getLogger().handlers[0].setFormatter(logging.Formatter("%(aws_request_id)s=%(message)s"))
    logging.getLogger("fares").debug("%s.", context.aws_request_id)
    print(context.invoked_function_arn, context.memory_limit_in_mb, os.environ["AWS_LAMBDA_LOG_GROUP_NAME"])
    try:
        boto3.client("sns").list_topics()
    finally:
        print("finished")
"""


@pytest.mark.slow
def test_a_running_handler_has_its_settings_and_its_layer(monkeypatch):
    properties = "FunctionName: taxi", "MemorySize: 256", "LoggingConfig: {ApplicationLogLevel: TRACE}"
    declare(*properties, queue="jobs, PYTHONPATH: /opt/python")
    write("fare code/app.py", REPORT)
    write("layer/of_layer.py", "")
    monkeypatch.setenv("PYTHONPATH", "layer", prepend=os.pathsep)
    with serving(*FLAGS) as server:
        ride(server, "a")
        wait_for_output(server, "Fares | finished")
        output = server.complaints()
    assert ":function:taxi 256 /aws/lambda/taxi" in output
    assert re.search(r"\| (\S+)=\1\.", output)
    assert "set AWS_ENDPOINT_URL_SNS to" in output


@pytest.mark.slow
def test_the_hint_names_the_variables_that_botocore_reads():
    session, clients = botocore.session.Session(), {"monitoring": "cloudwatch", "states": "stepfunctions"}
    for name in hints.SERVICE_IDS:
        model = session.get_service_model(clients.get(name, name))
        variable = f"AWS_ENDPOINT_URL_{model.service_id.upper().replace(' ', '_')}"
        assert hints.endpoint_variable(model.signing_name) == variable
    assert hints.endpoint_variable("execute-api") == "AWS_ENDPOINT_URL"


@pytest.mark.slow
def test_the_recipe_stores_records_in_motos_server(monkeypatch):
    shutil.copytree(DOCS / "recipes/dev_cluster", ".", dirs_exist_ok=True)
    page = (DOCS / "dynamodb/triggers.md").read_text(encoding="utf-8")
    variable, bucket, flags = re.search(
        r"export (\w+)=.*\naws s3 mb s3://(\w+) .*\ntrinamo dev (.*)", page
    ).groups()
    with serving_s3() as (url, s3):
        monkeypatch.setenv(variable, url)
        s3.create_bucket(Bucket=bucket)
        with serving(*shlex.split(flags)) as server:
            client_of(server).put_item(TableName="trades", Item={"id": {"S": "t9"}})
            wait_until(lambda: s3.list_objects_v2(Bucket=bucket)["KeyCount"], "the record is in S3", WAIT_S)
        [stored] = s3.list_objects_v2(Bucket=bucket)["Contents"]
        record = json.load(s3.get_object(Bucket=bucket, Key=stored["Key"])["Body"])
    assert record["dynamodb"]["Keys"] == {"id": {"S": "t9"}}
