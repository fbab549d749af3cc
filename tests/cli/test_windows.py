"""The plugin, the server in memory, `trinamo run` and the client work without what only POSIX has, as on Windows."""

import os
import subprocess
import sys

import pytest

# The libraries have chosen their means for this machine, and keep copies of the modules that they need for it.
SITECUSTOMIZE = r"""
import asyncio, os, re, select, selectors, shutil, signal, socket, subprocess, sys, time, trio, types

selectors.select = trio._core._io_epoll.select = types.SimpleNamespace(**vars(select))
shutil.os = subprocess.os = types.SimpleNamespace(**vars(os))
subprocess.signal = types.SimpleNamespace(**vars(signal))
# Programs are found by the endings in PATHEXT.
shutil.sys = types.SimpleNamespace(**vars(sys) | {"platform": "win32"})
shutil._winapi = types.SimpleNamespace(NeedCurrentDirectoryForExePath=lambda _: False)
os.environ["PATHEXT"] = os.pathsep.join([".exe", ".cmd"])
asyncio.selector_events._HAS_SENDMSG = False
socket.socketpair = lambda pair=socket.socketpair, family=socket.AF_UNIX: pair(family)
POSIX_ONLY = {
    select: r"e?poll|E?POLL.*|kqueue|PIPE_BUF",
    os: r"fork.*|register_at_fork|f?statvfs|sysconf.*|uname|killpg|.et(e?[ug]id|sid|pgid|pgrp)|f?chown|fchmod|fdatasync"
    r"|p(read|write)v?|sched_.*|posix_f.*|pipe2|mkfifo|nice|getloadavg|wait[34]|O_(DIRECTORY|NONBLOCK|NOFOLLOW|CLOEXEC)",
    socket: r"AF_UNIX|SO_REUSEPORT|TCP_(USER_TIMEOUT|QUICKACK|CORK)|MSG_(DONTWAIT|NOSIGNAL|MORE)|SOCK_(NONBLOCK|CLOEXEC)",
    signal: r"SIG(?!_|ABRT|FPE|ILL|INT|SEGV|TERM).*|.etitimer|alarm|pause|pthread_.*|siginterrupt|sig.*wait.*",
    time: r"clock_.*|CLOCK_.*|tzset",
    trio.lowlevel: r"FdStream",
}
for module, pattern in POSIX_ONLY.items():
    for name in [each for each in dir(module) if re.fullmatch(pattern, each)]:
        delattr(module, name)
for name in "resource", "fcntl", "termios", "pwd", "grp", "pty", "tty":
    sys.modules[name] = None
"""

TESTS = """
import asyncio, os, pathlib, re, select, subprocess, sys
import boto3, pytest, trio
import trinamo.testing
from trinamo.cli.main import run
from trinamo.client import connect
from trinamo.world.spool import MEMORY_MAX, Spool


async def use(target):
    async with connect(target) as db:
        notes = db.table("notes")
        await notes.create({"id": "S"})
        await notes.put({"id": "a"})
        assert await notes.get({"id": "a"}) == {"id": "a"}
        await notes.drop()


def test_the_names_are_gone():
    assert not hasattr(select, "poll") and sys.modules["resource"] is None


def test_the_fixtures(dynamodb):
    assert asyncio.run(dynamodb.list_tables()) == {"TableNames": []}
    assert boto3.client("dynamodb").list_tables()["TableNames"] == []


def test_a_cluster_in_a_thread():
    with trinamo.testing.cluster_in_thread() as cluster:
        for target in cluster.url, cluster.tcp_url:
            asyncio.run(use(target))
        assert run(["table", "create", "more", "id", "--endpoint", cluster.url]) == 0
        assert run(["snapshot", "--endpoint", cluster.url]) == 0


def test_a_cluster_in_the_same_loop():
    async def main():
        async with trinamo.testing.cluster() as cluster:
            await use(cluster)

    trio.run(main)


TRINAMO = [sys.executable, "-m", "trinamo.cli.main"]
CHECK = '''
import boto3, json, os, urllib.request
request = urllib.request.Request(os.environ["TRINAMO_URL"] + "/_trinamo/sandboxes", b"{}", {"Content-Type": "application/json"})
box = json.load(urllib.request.urlopen(request))
client = boto3.client("dynamodb", aws_access_key_id=box["AccessKeyId"], aws_secret_access_key=box["SecretAccessKey"])
client.put_item(TableName="Notes", Item={"id": {"S": "a"}})
assert client.scan(TableName="Notes", ConsistentRead=True)["Count"] == 1
'''


@pytest.fixture
def project(monkeypatch):
    tmp_path = pathlib.Path.cwd()  # the fixture of this name needs getuid on Linux
    monkeypatch.setenv("PATH", str(tmp_path), prepend=os.pathsep)
    (tmp_path / "template.yaml").write_text("Resources: {Notes: {Type: 'AWS::Serverless::SimpleTable'}}")
    (tmp_path / "check.cmd").write_text(f"#!{sys.executable}{CHECK}")
    (tmp_path / "check.cmd").chmod(0o755)


def test_the_server_in_memory(project):
    with subprocess.Popen([*TRINAMO, "dev", "--port", "0", "--init", "template.yaml"], stdout=subprocess.PIPE) as server:
        try:
            url = server.stdout.readline().split()[2].decode()
            subprocess.run(["check.cmd"], env=os.environ | {"TRINAMO_URL": url, "AWS_ENDPOINT_URL_DYNAMODB": url, "AWS_DEFAULT_REGION": "us-east-1"}, check=True)
        finally:
            server.terminate()
    assert server.returncode == 0


def test_run_with_a_cmd_file(project):
    flags = "--init", "template.yaml", "--chaos-only", "throttle", "--advice", "--usage", "--policy", "--sarif", "found.sarif"
    ended = subprocess.run([*TRINAMO, "run", *flags, "--", "check"], capture_output=True, text=True)
    assert (ended.returncode, "dynamodb:Scan" in ended.stderr) == (0, True), ended.stderr
    assert re.search("in [1-9][0-9]* extra execution", ended.stderr)


def test_a_large_snapshot_goes_to_a_file():
    spool = Spool()
    spool.append(bytes(MEMORY_MAX))
    assert [len(record) for record in spool.read(0, spool.end)] == [MEMORY_MAX]
"""


@pytest.mark.slow
@pytest.mark.skipif(sys.platform != "linux", reason="it knows how Trio waits on Linux")
def test_the_plugin_the_cluster_and_the_client_need_nothing_of_posix(tmp_path, monkeypatch):
    (tmp_path / "sitecustomize.py").write_text(SITECUSTOMIZE)
    (tmp_path / "test_a.py").write_text(TESTS)
    monkeypatch.setenv("PYTHONPATH", str(tmp_path), prepend=os.pathsep)
    monkeypatch.setenv("AWS_EC2_METADATA_DISABLED", "true")
    monkeypatch.setenv("AWS_ENDPOINT_URL", "http://127.0.0.1:9")  # until the plugin names its cluster
    monkeypatch.setenv("PYTEST_DISABLE_PLUGIN_AUTOLOAD", "1")
    command = [sys.executable, "-m", "pytest", "-q", "--tb=short", "-p", "trinamo.testing.plugin"]
    ended = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, timeout=300, check=False)
    assert "7 passed" in ended.stdout, ended.stdout + ended.stderr
