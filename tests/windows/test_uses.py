"""The uses of the README work on Windows, in a folder whose name has spaces and is not in the code page.

Imports are slow under Wine, so each process does as much as it can.
"""

import asyncio
import re
import shutil
import signal
import subprocess
import sys
import tarfile
from pathlib import Path

import pytest

from cli.calls import error_of, output_of, run_in_process
from demo.running import read_until, things_to_try
from testing.chaos import chaos_runs
from testing.fresh_project import python_run
from trinamo.base import StorageError
from trinamo.client import connect
from trinamo.lsm import DirectoryStorage, MemoryEngine
from trinamo.lsm.choice import VARIABLE
from trinamo.server.launch.stopping import cuts_stop_short, open_stop_signals
from trinamo.server.nodes.directory import upgrade
from trinamo.testing import cluster_in_thread
from trinamo.world.memory_limits import machine_memory
from trinamo.world.spool import MEMORY_MAX, Spool
from upstream.engines import table
from windows.console import SECONDS_MAX, in_console, press_ctrl_c, trinamo

pytestmark = [pytest.mark.slow, pytest.mark.skipif(sys.platform != "win32", reason="see tools/test-windows")]

ROOT = Path(__file__).parents[2]
CITY = '{"id": "Málaga, 東京"}'


@pytest.fixture(autouse=True)
def project(tmp_path, monkeypatch):
    folder = tmp_path / "my project 東"
    folder.mkdir()
    monkeypatch.chdir(folder)
    monkeypatch.setenv("AWS_EC2_METADATA_DISABLED", "true")
    for name in "AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY":
        monkeypatch.setenv(name, "any")
    monkeypatch.setenv("AWS_ENDPOINT_URL", "http://127.0.0.1:9")  # until Trinamo names its cluster
    write("template.yaml", "# 東京\nResources: {Notes: {Type: 'AWS::Serverless::SimpleTable'}}")
    return folder


def write(name, text):
    Path(name).write_text(text, encoding="utf-8")


def printed_by(command):
    ended = subprocess.run(command, shell=isinstance(command, str), capture_output=True, timeout=SECONDS_MAX)
    return ended.returncode, (ended.stdout + ended.stderr).decode(errors="replace")


def url_of(server):
    lines = []
    for line in server.stdout:
        if line.startswith("trinamo ready: "):
            return line.split()[2]
        lines.append(line)
    raise AssertionError("".join(lines))


def test_the_client_of_the_readme(capsys):
    *_, code = re.findall(r"```python\n(.*?)```", (ROOT / "README.md").read_text(encoding="utf-8"), re.DOTALL)
    exec(code, {})
    assert "{'id': 'a', 'total': 7}" in capsys.readouterr().out


def test_the_demo_prints_commands_for_this_shell():
    with in_console(trinamo("dev", "--demo", "--port", "0")) as server:
        query, _, split = things_to_try(server)
        assert printed_by(query)[1].count('"ticker": "ACME"') == 5
        assert printed_by(split)[0] == 0
        read_until(server, "the totals match")
        assert press_ctrl_c(server)[0] == 0


def test_the_client_over_http_and_tcp():
    async def use(target):
        async with connect(target) as db:
            notes = db.table("notes")
            await notes.create({"id": "S"})
            await notes.put({"id": "東"})
            assert await notes.get({"id": "東"}) == {"id": "東"}
            await notes.drop()

    with cluster_in_thread() as cluster:
        for target in cluster.url, cluster.tcp_url:
            asyncio.run(use(target))
        assert run_in_process("snapshot", "--endpoint", cluster.url).status == 0


def test_dev_keeps_its_data_over_ctrl_c_and_a_kill():
    flags = "dev", "--port", "0", "--init", "template.yaml", "--data", "my data"
    with in_console(trinamo(*flags)) as server:
        url = url_of(server)
        output_of("item", "put", "Notes", CITY, "--endpoint", url)
        assert printed_by(trinamo("scan", "Notes", "--endpoint", url)) == (0, CITY + "\r\n")
        with pytest.raises(StorageError, match="another process"):
            DirectoryStorage(Path("my data/n1")).open()
        assert press_ctrl_c(server) == (0, "")
    with in_console([sys.executable, "-m", "trinamo.cli.main", *flags]) as server:
        output_of("item", "put", "Notes", '{"id": "last"}', "--endpoint", url_of(server))
    with in_console(trinamo(*flags)) as server:
        assert sorted(output_of("scan", "Notes", "--endpoint", url_of(server))) == [CITY, '{"id": "last"}']
        assert press_ctrl_c(server) == (0, "")
    shutil.rmtree("my data")  # no file is still open


CHECK = """
import boto3, sys
assert sys.argv[1:] == ["a&b", "c d"], sys.argv
client = boto3.client("dynamodb")
client.put_item(TableName="Notes", Item={"id": {"S": "a"}})
assert client.scan(TableName="Notes", ConsistentRead=True)["Count"] == 1
"""


def test_run_finds_a_cmd_file_and_repeats_it_under_chaos(project, monkeypatch):
    monkeypatch.setenv("PATH", str(project), prepend=";")
    write("check.py", CHECK)
    write("check.cmd", f'@"{sys.executable}" check.py %*\n')
    flags = (
        "--init",
        "template.yaml",
        "--chaos-only",
        "throttle",
        "--advice",
        "--policy",
        "--sarif",
        "a.sarif",
    )
    status, printed = printed_by(trinamo("run", *flags, "--", "check", "a&b", "c d"))
    assert (status, "dynamodb:Scan" in printed) == (0, True), printed
    assert re.search("in [1-9][0-9]* extra execution", printed), printed


WAITS = """
import boto3, os, sys, time
db = boto3.client("dynamodb", endpoint_url=os.environ["TRINAMO_URL"])
try:
    print("waiting", flush=True)
    while True:
        time.sleep(0.1)
except KeyboardInterrupt:
    db.list_tables()
    sys.exit(7)
"""


def test_run_serves_its_command_after_ctrl_c(monkeypatch):
    monkeypatch.delenv("AWS_ACCESS_KEY_ID")  # keys beside another endpoint get a note
    with in_console(trinamo("run", "--", sys.executable, "-c", WAITS)) as run:
        assert run.stdout.readline() == "waiting\n"
        assert press_ctrl_c(run) == (7, "")


def test_a_copy_follows_until_ctrl_c_and_keeps_a_second_one_out(project):
    with cluster_in_thread(nodes=1) as source, cluster_in_thread(nodes=1) as target:
        stream = {"StreamEnabled": True, "StreamViewType": "NEW_AND_OLD_IMAGES"}
        source.request("CreateTable", table("cities", StreamSpecification=stream))
        words = "copy", source.url, target.url, "--follow", "--state", "my state.json"
        with in_console(trinamo(*words)) as copy:
            assert any("following the source" in line for line in copy.stdout)
            output_of("item", "put", "cities", CITY, "--endpoint", source.url)
            assert "is in use by another copy" in error_of(*words, status=1)
            status, printed = press_ctrl_c(copy)
        assert status == 0, printed
        assert output_of("scan", "cities", "--endpoint", target.url) == [CITY]
    assert [each.name for each in project.iterdir()] == ["template.yaml"]


SIMULATED = """
import asyncio, trio
from trinamo.testing import simulate

@simulate(runs=2)
async def test_an_hour_passes(sim):
    await asyncio.sleep(3600)

@simulate(runs=1)
def test_two_event_loops(sim):
    sim.together(lambda: asyncio.run(asyncio.sleep(60)), lambda: trio.run(trio.sleep, 60))

def test_the_fixtures(dynamodb):
    assert asyncio.run(dynamodb.list_tables()) == {"TableNames": []}
"""


def test_the_plugin_finds_the_race_of_the_tutorial_and_the_bug_of_the_readme(project):
    tutorial = (ROOT / "docs/start/tutorial.md").read_text(encoding="utf-8")
    for name, code in re.findall(r"<!-- file: (\S+) -->\n```python\n(.*?)```", tutorial, re.DOTALL):
        write(name, code)
    shutil.copy(ROOT / "docs/recipes/test_seats.py", "test_simulated seats.py")
    write("test_more.py", SIMULATED)
    # The replay line repeats --rootdir, and pytest cannot print this folder's name in the code page of a pipe.
    run = chaos_runs.run(project, "--dynamodb-chaos-only=race", "--runxfail", "--rootdir=.")
    assert [(each.kinds, each.confirmed, each.path) for each in run.findings] == [
        (["race"], True, "seats.py")
    ]
    assert len(run.tests) == 6, run.output
    assert run.failed - {"test_a_booking_takes_a_seat"} == {"test_somebody_gets_the_seat"}, run.output
    [replay] = set(re.findall(r'pytest "test_simulated seats\.py::.*', run.output))
    status, printed = printed_by(f'"{sys.executable}" -m {replay} --runxfail -p no:hypothesispytest')
    assert (status, "THE RESPONSE IS LOST" in printed) == (1, True), printed


FAILS_IN_A_SCRIPT = """
import os
from trinamo.testing import simulate

@simulate(runs=1)
def test(sim):
    sim.together(lambda: 1, lambda: 2)
    assert False

print("token:", os.environ.get("TRINAMO_REPLAY"))
test()
"""


def test_the_replay_line_of_a_script_works_in_the_shell(project):
    write("my script.py", FAILS_IN_A_SCRIPT)
    printed = python_run(project, "my script.py")
    [(line, token)] = re.findall(r'(cmd /c "set TRINAMO_REPLAY=(\S+)&& .*)', printed)
    status, printed = printed_by(line)
    assert (status, f"token: {token}" in printed, "AssertionError" in printed) == (1, True, True), printed


@pytest.mark.rocksdb
def test_rocksdb_in_memory_is_rejected_in_one_line(monkeypatch):
    monkeypatch.setenv(VARIABLE, "rocksdb")
    with pytest.raises(StorageError, match="rocksdb needs a data directory"):
        MemoryEngine()


async def test_ctrl_break_stops_a_server_too():
    with open_stop_signals() as signals:
        signal.raise_signal(signal.SIGBREAK)  # Wine sends no Ctrl-Break to another process
        assert cuts_stop_short(await anext(signals))


def test_a_large_snapshot_goes_to_a_file():
    spool = Spool()
    spool.append(bytes(MEMORY_MAX))
    assert [len(record) for record in spool.read(0, spool.end)] == [MEMORY_MAX]


def test_the_size_of_the_memory_is_known():
    assert 1 << 29 < machine_memory() < 1 << 44


@pytest.mark.rocksdb
def test_a_migration_is_rejected_in_one_line(project):
    with tarfile.open(ROOT / "tests/migration/fixtures/format1-one-node.tar.xz") as archive:
        archive.extractall("old", filter="data")
    [store] = project.glob("old/**/n1")
    with pytest.raises(StorageError, match="which Windows cannot migrate"):
        upgrade(store.parent, print)


def test_processes_are_rejected_in_one_line():
    assert "--processes does not work on Windows" in error_of("dev", "--processes", status=2)
