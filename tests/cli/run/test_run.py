"""`trinamo run` as a process, with commands that are small Python programs."""

import json
import os
import signal
import socket
import subprocess
import sys
from contextlib import contextmanager
from urllib.parse import urlsplit

import pytest

import warm
from trinamo.cli.main import run

TRINAMO = [sys.executable, "-m", "trinamo.cli.main", "run"]

PRELUDE = """
import json, os, signal, sys, urllib.request

URL = os.environ["AWS_ENDPOINT_URL_DYNAMODB"]

def send(path, body, method="POST", **headers):
    request = urllib.request.Request(URL + path, json.dumps(body).encode(), headers, method=method)
    return json.load(urllib.request.urlopen(request))

def control(path, method="POST", **body):
    return send("/_trinamo/" + path, body, method, **{"Content-Type": "application/json"})

def call(operation, box=None, **body):
    key = box["AccessKeyId"] if box else os.environ["AWS_ACCESS_KEY_ID"]
    scope = f"{key}/20260101/{os.environ['AWS_REGION']}/dynamodb/aws4_request"
    return send("/", body, **{
        "Content-Type": "application/x-amz-json-1.0",
        "X-Amz-Target": "DynamoDB_20120810." + operation,
        "X-Amz-Date": "20260101T000000Z",
        "Authorization": f"AWS4-HMAC-SHA256 Credential={scope}, SignedHeaders=host, Signature=0",
    })

def add(box=None, name="a"):
    call("UpdateItem", box, TableName="Orders", Key={"id": {"S": name}}, UpdateExpression="ADD n :one",
         ExpressionAttributeValues={":one": {"N": "1"}})
"""

TEMPLATE = """
Resources:
  Orders: {Type: AWS::Serverless::SimpleTable}
  Api:
    Type: AWS::Serverless::Function
    Properties: {Environment: {Variables: {ORDERS_TABLE: !Ref Orders}}}
"""


@pytest.fixture(autouse=True)
def project(tmp_path, monkeypatch):
    (tmp_path / "template.yaml").write_text(TEMPLATE)
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("COLUMNS", "120")
    monkeypatch.setenv("HOME", str(tmp_path))
    for name in [name for name in os.environ if name.startswith(("AWS_", "TRINAMO_"))]:
        monkeypatch.delenv(name)


def arguments(program, flags):
    return [*TRINAMO, *flags, "--", sys.executable, "-c", PRELUDE + program]


def ended(program, *flags, **more):
    command = arguments(program, ["--init", "template.yaml", *flags])
    return warm.run(command, capture_output=True, text=True, timeout=120, check=False, **more)


@contextmanager
def started(program, *flags, **more):
    """Yield the process, once the command has printed its first line, and that line."""
    options = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "start_new_session": True} | more
    with subprocess.Popen(arguments(program, flags), text=True, **options) as process:
        try:
            yield process, process.stdout.readline().strip()
        finally:
            process.kill()


@pytest.mark.slow
def test_the_command_has_the_tables_and_the_streams_and_decides_the_status():
    program = """
print(call("Scan", TableName=os.environ["ORDERS_TABLE"])["Count"], input(), sys.argv[1:])
sys.exit(7)
"""
    command = [*arguments(program, ["--init", "template.yaml"]), "--usage", "a b"]
    result = warm.run(command, input="typed\n", capture_output=True, text=True, check=False)
    assert (result.returncode, result.stdout) == (7, "0 typed ['--usage', 'a b']\n")
    assert result.stderr == "trinamo: created table Orders in us-east-1\n"


@pytest.mark.slow
def test_the_arns_of_a_template_work_in_the_cluster_and_in_a_sandbox(tmp_path):
    (tmp_path / "template.yaml").write_text("""
Resources:
  Orders:
    Type: AWS::DynamoDB::Table
    Properties:
      TableName: Orders
      BillingMode: PAY_PER_REQUEST
      AttributeDefinitions: [{AttributeName: id, AttributeType: S}]
      KeySchema: [{AttributeName: id, KeyType: HASH}]
      StreamSpecification: {StreamViewType: KEYS_ONLY}
      GlobalSecondaryIndexes:
        - {IndexName: ids, KeySchema: [{AttributeName: id, KeyType: HASH}], Projection: {ProjectionType: ALL}}
  Api:
    Type: AWS::Serverless::Function
    Properties:
      Environment:
        Variables: {TABLE: !GetAtt Orders.Arn, STREAM: !GetAtt Orders.StreamArn, INDEX: !Sub "${Orders.Arn}/index/ids"}
""")
    program = """
box = control("sandboxes")
add(box)
for each in None, box:
    table = call("DescribeTable", each, TableName=os.environ["TABLE"])["Table"]
    print(call("Scan", each, TableName=os.environ["TABLE"])["Count"], table["LatestStreamArn"] == os.environ["STREAM"])
print(os.environ["INDEX"] == os.environ["TABLE"] + "/index/ids")
"""
    result = ended(program)
    assert result.stdout == "0 True\n1 False\nTrue\n", result.stderr


@pytest.mark.slow
def test_one_summary_covers_resets_and_sandboxes_that_are_left_open(tmp_path):
    program = """
first = control("sandboxes", name="first test")
add(first)
control(f"sandboxes/{first['id']}/reset", name="second test")
add(first)
control(f"sandboxes/{first['id']}", "DELETE")
call("GetItem", TableName="Orders", Key={"id": {"S": "a"}}, ConsistentRead=True)
add(name="x"), add(name="y")
call("Scan", TableName="Orders", FilterExpression="attribute_exists(nothing)", Limit=1)
control("reset")
add(control("sandboxes", name="open test"))
"""
    flags = "--usage", "--policy", "--policy-file", "out/policy.json", "--sarif", "out/found.sarif"
    result = ended(program, "-v", *flags)
    assert (result.returncode, result.stdout) == (0, ""), result.stderr
    rows = [line.split() for line in result.stderr.splitlines()]
    assert ["Orders", "UpdateItem", "5", "5"] in rows
    assert ["Orders", "GetItem", "1", "1"] in rows
    policy = (tmp_path / "out/policy.json").read_text()
    assert policy in result.stderr
    [statement] = json.loads(policy)["Statement"]
    assert statement["Action"] == ["dynamodb:GetItem", "dynamodb:Scan", "dynamodb:UpdateItem"]
    results = json.loads((tmp_path / "out/found.sarif").read_text())["runs"][0]["results"]
    assert {each["ruleId"]: each["properties"]["tests"] for each in results} == {
        "applied-twice": ["first test", "second test", "open test"],
        "unread-page": [],
    }
    assert len(results) == 2
    assert "(5 times)" in " ".join(result.stderr.split())


@pytest.mark.slow
def test_a_baseline_hides_known_findings_and_a_failed_run_does_not_replace_it(tmp_path):
    flags = "--advice", "--baseline", "known.json"
    assert "[lost_answer]" in ended("add()", *flags, "--update-baseline").stderr
    failed = ended("sys.exit(3)", *flags, "--update-baseline")
    assert (failed.returncode, "the baseline was not written" in failed.stderr) == (3, True)
    assert "trinamo: no findings; the baseline hides 1 finding\n" in ended("add()", *flags).stderr


@pytest.mark.slow
def test_on_request_only_advice_outside_the_baseline_fails_the_run(tmp_path):
    flags, baseline = ("--advice", "--fail-on-advice"), ("--baseline", "known.json")
    failed = ended("add()", *flags)
    assert (failed.returncode, "error: this run fails for its advice" in failed.stderr) == (1, True)
    assert ended("add()", *flags, *baseline, "--update-baseline").returncode == 0
    assert ended("add()", *flags, *baseline).returncode == 0


@pytest.mark.slow
def test_a_run_with_a_baseline_says_that_new_advice_does_not_fail_it(tmp_path):
    flags, hint = ("--advice", "--baseline", "known.json"), "fails this run only with --fail-on-advice"
    assert hint not in ended("add()", "--advice").stderr
    assert ended("call('ListTables')", *flags, "--update-baseline").returncode == 0
    passed = ended("add()", *flags)
    assert (passed.returncode, hint in passed.stderr) == (0, True)
    assert hint not in ended("add()", *flags, "--update-baseline").stderr
    assert hint not in ended("add()", *flags).stderr


@pytest.mark.slow
def test_a_report_ends_with_the_status_of_a_failed_command():
    line = "trinamo: error: the command exited with status 3\n"
    assert ended("add(); sys.exit(3)", "--advice").stderr.endswith(line)
    assert line not in ended("add(); sys.exit(3)").stderr


@pytest.mark.slow
def test_a_report_about_no_requests_fails_the_run():
    plain, asked = ended(""), ended("", "--advice")
    assert (plain.returncode, asked.returncode) == (0, 1)
    assert "trinamo: no request reached the cluster" in plain.stderr
    assert "trinamo: error: no request reached the cluster" in asked.stderr


@pytest.mark.slow
def test_a_command_that_fails_without_a_request_is_told_only_that():
    notice = "trinamo: no request reached the cluster\n"
    assert notice in ended("sys.exit(3)").stderr
    assert notice in ended("sys.exit(3)", "--advice").stderr
    assert "no request" not in ended("add(); sys.exit(3)").stderr


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "status", "cause"),
    [("no-such-program", 127, "command not found"), ("./template.yaml", 126, "Permission denied")],
)
def test_a_command_that_cannot_start_has_the_status_of_a_shell(name, status, cause):
    result = warm.run([*TRINAMO, name], capture_output=True, text=True, check=False)
    assert (result.returncode, result.stderr) == (status, f"trinamo: {name}: {cause}\n")


@pytest.mark.slow
@pytest.mark.parametrize("name", ["SIGINT", "SIGTERM", "SIGHUP"])
def test_a_signal_goes_to_the_command_and_the_cluster_serves_its_last_requests(name):
    program = f"""
def end(number, _):
    print(call("ListTables"), flush=True)
    signal.signal(number, signal.SIG_DFL)
    os.kill(os.getpid(), number)
signal.signal(signal.{name}, end)
os.write(1, os.linesep.encode())  # inside a print, the handler's print would fail
sys.stdin.read()
"""
    with started(program, preexec_fn=lambda: signal.signal(signal.SIGHUP, signal.SIG_DFL)) as (process, _):
        process.send_signal(getattr(signal, name))
        assert process.stdout.read() == "{'TableNames': []}\n"
        assert process.wait() == 128 + getattr(signal, name)


@pytest.mark.slow
def test_a_signal_reaches_the_processes_that_the_command_leaves_behind():
    """Like npx, the command starts the test runner through a shell, and passes no signal on."""
    program = """
if os.fork() or os.fork():
    os.wait()
signal.signal(signal.SIGTERM, lambda *_: (os.write(1, b"ended"), os._exit(0)))
print(flush=True)
sys.stdin.read()
"""
    with started(program) as (process, _):
        process.terminate()
        assert process.wait() == 128 + signal.SIGTERM
        assert process.communicate()[0] == "ended"


@pytest.mark.slow
def test_the_command_has_the_terminal_and_gets_ctrl_c_once():
    import fcntl
    import termios

    program = """
signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGINT, signal.SIGTERM])
print(os.tcgetpgrp(0) == os.getpgrp(), flush=True)
for _ in range(3):
    print(signal.sigwait([signal.SIGINT, signal.SIGTERM]).name, flush=True)
"""
    keyboard, terminal = os.openpty()

    def control():
        fcntl.ioctl(0, termios.TIOCSCTTY, 0)

    with started(program, stdin=terminal, preexec_fn=control) as (process, line):
        assert line == "True"
        process.send_signal(signal.SIGSTOP)  # a second SIGINT would merge with one that is still pending
        os.waitpid(process.pid, os.WUNTRACED)
        os.write(keyboard, b"\x03")
        assert process.stdout.readline() == "SIGINT\n"
        process.send_signal(signal.SIGCONT)
        for _ in range(2):  # the first one may overtake a SIGINT
            process.send_signal(signal.SIGTERM)
            assert process.stdout.readline() == "SIGTERM\n"
        assert process.wait() == 0
    os.close(keyboard), os.close(terminal)


@pytest.mark.slow
def test_the_command_inherits_nohup_and_descriptors_and_learns_the_tcp_port_and_the_token():
    reading, writing = os.pipe()
    program = f"""
import subprocess, trio
from trinamo.client import connect

async def put():
    async with connect(os.environ["TRINAMO_TCP_URL"]) as db:
        await db.table("Orders").put({{"id": "a"}})

trio.run(put)
subprocess.run({TRINAMO[:-1]} + ["reset"], check=True)
os.write({writing}, signal.getsignal(signal.SIGHUP).name.encode())
"""
    inherited = {"pass_fds": [writing], "preexec_fn": lambda: signal.signal(signal.SIGHUP, signal.SIG_IGN)}
    result = ended(program, "--tcp-port", "0", "--control-token", "secret", **inherited)
    os.close(writing)
    with open(reading) as pipe:
        assert pipe.read() == "SIG_IGN", result.stderr


@pytest.mark.slow
def test_the_port_closes_when_the_run_is_killed():
    with started("print(URL, flush=True); sys.stdin.read()") as (process, url):
        address = urlsplit(url).hostname, urlsplit(url).port
        socket.create_connection(address).close()
        os.kill(process.pid, signal.SIGKILL)
        process.wait()
        with pytest.raises(ConnectionRefusedError):  # although the command still runs
            socket.create_connection(address)


@pytest.mark.slow
def test_boto3_signs_with_the_key_of_auth_whatever_the_user_has_configured(tmp_path, monkeypatch):
    (tmp_path / "keys").write_text("[a]\naws_access_key_id = ann\naws_secret_access_key = secret\n")
    (tmp_path / ".aws").mkdir()
    (tmp_path / ".aws/config").write_text("[default]\nignore_configured_endpoint_urls = true\n")
    given = {
        "HOME": str(tmp_path),
        "AWS_PROFILE": "work",
        "AWS_SESSION_TOKEN": "t",
        "AWS_REGION": "eu-west-1",
    }
    for name, value in (given | {"http_proxy": "http://127.0.0.1:9"}).items():
        monkeypatch.setenv(name, value)
    program = """
import boto3
client = boto3.client("dynamodb")
assert client.meta.endpoint_url == URL
print(client.describe_table(TableName="Orders")["Table"]["TableArn"].split(":")[3])
"""
    result = ended(program, "--auth", "keys")
    assert result.stdout == "eu-west-1\n", result.stderr


@pytest.mark.parametrize(
    ("flags", "line"),
    [
        ([], "specify the command to run"),
        ([""], "specify the command to run"),
        (["--processes", "true"], "--processes does not work with `trinamo run`"),
        (["--chaos", "--chaos-rate", "0", "true"], "--chaos-rate works only with `trinamo dev`"),
        (["--fail-on-advice", "true"], "--fail-on-advice needs --advice or --chaos"),
        (["--update-baseline", "true"], "--update-baseline needs --baseline FILE"),
        (["--baseline", "b", "--update-baseline", "true"], "--baseline filters findings"),
        (["--advice", "--baseline", "b", "true"], "--baseline b: the file does not exist"),
        (
            ["--advice", "--baseline", "template.yaml", "true"],
            "--baseline template.yaml: line 2 is not valid",
        ),
    ],
)
def test_a_wrong_call_gets_one_line(flags, line, capsys):
    assert run(["run", *flags]) == 2
    [printed] = capsys.readouterr().err.splitlines()
    assert printed.startswith(f"trinamo: {line}")


@pytest.mark.slow
def test_a_signal_during_chaos_is_not_reported_as_the_status_of_the_command(tmp_path):
    program = f"""
add()
if os.path.exists({str(tmp_path / "ran")!r}):
    os.kill(os.getppid(), signal.SIGTERM)
    signal.pause()
open({str(tmp_path / "ran")!r}, "w").close()
"""
    run = ended(program, "--chaos")
    assert run.returncode == 128 + signal.SIGTERM
    assert "error: the run was interrupted by signal 15\n" in run.stderr
    assert "the command exited" not in run.stderr


@pytest.mark.slow
def test_a_signal_does_not_hide_the_status_of_a_command_that_fails_under_chaos():
    program = """
signal.signal(signal.SIGTERM, lambda *_: sys.exit(3))
os.kill(os.getppid(), signal.SIGTERM)
signal.pause()
"""
    run = ended(program, "--chaos")
    assert (run.returncode, "error: the command exited with status 3\n" in run.stderr) == (3, True)


@pytest.mark.slow
@pytest.mark.parametrize("init", [[], ["--init", "template.yaml"]])
def test_a_file_may_have_two_triggers_for_one_table_and_url(tmp_path, init):
    trigger = {"Table": "Orders", "Function": "http://127.0.0.1:1/"}
    lookalike = trigger | {"Function": "http://127.0.0.1:1/-2"}
    (tmp_path / "triggers.json").write_text(json.dumps([trigger, trigger | {"BatchSize": 3}, lookalike]))
    program = "print(json.dumps(json.load(urllib.request.urlopen(URL + '/_trinamo/triggers'))))"
    command = arguments(program, [*init, "--trigger", "triggers.json"])
    run = warm.run(command, capture_output=True, text=True, timeout=120, check=False)
    assert run.returncode == 0, run.stderr
    first, second, third = (each["name"] for each in json.loads(run.stdout)["triggers"])
    assert (second, third) == (f"{first}-2", f"{first}-2-2")


@pytest.mark.slow
def test_chaos_restores_the_tables_of_a_stack_s_account_after_the_command_has_reset_them(tmp_path):
    stack = {"type": "aws:cloudformation:stack", "environment": "aws://111122223333/us-east-1"}
    table = {"Type": "AWS::Serverless::SimpleTable", "Properties": {"TableName": "Books"}}
    (out := tmp_path / "cdk.out").mkdir()
    (out / "Shop.template.json").write_text(json.dumps({"Resources": {"Books": table}}))
    artifacts = {"Shop": stack | {"properties": {"templateFile": "Shop.template.json"}}}
    (out / "manifest.json").write_text(json.dumps({"version": "36.0.0", "artifacts": artifacts}))
    program = """
with open("seen", "a") as seen:
    print(call("ListTables", {"AccessKeyId": "111122223333"})["TableNames"], file=seen)
add()
control("reset")
"""
    ended(program, "--init", "cdk.out", "--chaos-only", "lost_answer")
    seen = (tmp_path / "seen").read_text().splitlines()
    assert (len(seen) > 1, set(seen)) == (True, {"['Books']"})
