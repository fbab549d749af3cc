"""`simulate` in a user's project, in processes of its own."""

import json
import re
import shlex
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from own_settings import neutral_environment
from testing.simulation.support import ITEMS
from trinamo.base.release import RELEASE

pytestmark = pytest.mark.slow

HERE = Path(__file__).parent
DOCS = HERE.parents[2] / "docs"


def run(folder, *arguments, stdin="", **variables):
    environment = neutral_environment()
    # If routing fails, a request goes to a port that cannot be open.
    environment |= {"AWS_ENDPOINT_URL": "http://127.0.0.1:0", "AWS_EC2_METADATA_DISABLED": "true"}
    environment |= {"AWS_ACCESS_KEY_ID": "a", "AWS_SECRET_ACCESS_KEY": "b", "AWS_DEFAULT_REGION": "us-east-1"}
    ended = subprocess.run(
        [sys.executable, *arguments],
        cwd=folder,
        env=environment | variables,
        input=stdin,
        capture_output=True,
        text=True,
        timeout=600,
        check=False,
    )
    return ended.returncode, ended.stdout + ended.stderr


def run_pytest(folder, *arguments, **named):
    return run(folder, "-m", "pytest", "-q", "--tb=short", *arguments, **named)


def timelines(output):
    return re.findall(r"^E +\d+\.\d{3}  .*", output, re.MULTILINE)


def replay_commands(output):
    return [shlex.split(each) for each in re.findall(r"^E +replay: pytest (.*)", output, re.MULTILINE)]


@pytest.fixture(scope="module")
def bugs(tmp_path_factory):
    folder = tmp_path_factory.mktemp("bugs")
    shutil.copy(HERE / "bugs_project.py", folder / "test_bugs.py")
    return folder, run_pytest(folder, "-k", "faulty", PYTHONHASHSEED="1")[1]


def test_the_defaults_find_each_bug_with_at_most_one_fault(bugs):
    _, output = bugs
    assert "4 failed" in output
    assert (
        len(re.findall(r"^E +simulate: run \d+ failed (with 1 fault|without any)", output, re.MULTILINE)) == 4
    )


@pytest.mark.parametrize(
    ("bug", "local"),
    [
        pytest.param(0, "callers", marks=pytest.mark.soak),
        (1, "fence"),
        pytest.param(2, "callers", marks=pytest.mark.soak),
        pytest.param(3, "ship", marks=pytest.mark.soak),
    ],
)
def test_each_failure_replays_in_a_new_process_and_in_the_debugger(bugs, bug, local):
    folder, output = bugs
    command = replay_commands(output)[bug]
    _, replayed = run_pytest(folder, *command, "--pdb", stdin="p sorted(locals())\nc\n", PYTHONHASHSEED="2")
    assert timelines(replayed) == timelines(output.split("replay: pytest")[bug]) != []
    assert "the replay failed" in replayed
    assert f"'{local}'" in replayed, "the debugger is in the function whose assertion has failed"


def test_the_next_run_tries_the_last_failure_first(bugs):
    folder, output = bugs
    _, again = run_pytest(folder, "-k", "faulty")
    assert len(re.findall(r"^E +simulate: the last failure was tried first", again, re.MULTILINE)) == 4
    assert timelines(again) == timelines(output)


@pytest.mark.parametrize(
    ("which", "count"), [("timeout", 1), pytest.param("not timeout", 3, marks=pytest.mark.soak)]
)
def test_the_corrections_pass_the_complete_sweep(bugs, which, count):
    status, output = run_pytest(bugs[0], "-k", f"corrected and {which}")
    assert status == 0, output
    assert (
        output.count("request, and 50 random runs; stalls of up to 40 s (hold_s); faults tried: hold ")
        == count
    )


@pytest.mark.parametrize(
    "options",
    [pytest.param(["-n2"], marks=pytest.mark.soak), ["--trinamo", "--dynamodb-chaos-only=throttle", "-vv"]],
    ids=str,
)
def test_it_works_with_the_rest_of_pytest_and_the_plugin(tmp_path, options):
    shutil.copy(HERE / "usage_project.py", tmp_path / "test_usage.py")
    (tmp_path / "tables.json").write_text(json.dumps({**ITEMS, "TableName": "of_project"}))
    (tmp_path / "pytest.ini").write_text("[pytest]\ndynamodb_tables = tables.json\nfilterwarnings = error")
    _, output = run_pytest(tmp_path, *options)
    assert "6 passed, 1 skipped" in output
    assert output.count("passed 4 runs: the sweep is INCOMPLETE") == 5
    assert ("6 tests: simulate injects the faults" in output) == ("--trinamo" in options)


WITH_MOTO = f"""
import boto3
from moto import mock_aws
from trinamo.testing import simulate

def test_ordinary():
    boto3.client("dynamodb").create_table(**{ITEMS})

@simulate(runs=2)
@mock_aws
def test_simulated(sim):
    assert boto3.client("dynamodb").list_tables()["TableNames"] == []
"""


def test_a_mock_of_moto_in_a_run_does_not_wait_for_the_shared_cluster(tmp_path):
    (tmp_path / "test_moto.py").write_text(WITH_MOTO)
    assert "2 passed" in run_pytest(tmp_path, "--trinamo")[1]


def test_chaos_does_not_fail_a_run_that_has_only_simulated_tests(bugs):
    status, output = run_pytest(
        bugs[0], "--dynamodb-chaos", "-k", "timeout and corrected", "--dynamodb-replay=A1:hold"
    )
    assert status == 0, output
    assert "passed the replay of A1:hold" in output


def test_a_wrong_replay_option_is_one_line(tmp_path):
    (tmp_path / "test_plain.py").write_text("def test_plain(): pass")
    assert "--dynamodb-replay: 'B2:nap' is not a fault" in run_pytest(tmp_path, "--dynamodb-replay=B2:nap")[1]
    assert "needs a test that has the decorator" in run_pytest(tmp_path, "--dynamodb-replay=B2:hold")[1]


SCRIPT = f"""
import asyncio, sys

class NotInstalled:
    def find_spec(self, name, *_):
        if name in ("pytest", "_pytest", "botocore", "time_machine"):
            raise ModuleNotFoundError(name)

sys.meta_path.insert(0, NotInstalled())
from trinamo.client import connect
from trinamo.testing import simulate

@simulate(tables=[{ITEMS}], faults=["kill"])
async def check(sim):
    async with connect(sim) as db:
        async def put_both():
            async with connect(sim.url) as own:
                for name in {{"apple", "pear"}}:
                    await own.table("items").put({{"id": name}})
        sim.together(put_both)
        found = [name for name in ("apple", "pear") if await db.table("items").get({{"id": name}})]
        assert found != [sys.argv[1]]
check()
"""


def test_a_script_needs_neither_pytest_nor_boto3_and_hash_order_is_named(tmp_path):
    (tmp_path / "check.py").write_text(SCRIPT)
    seeds = {}
    for seed in map(str, range(1, 20)):
        seeds.setdefault(
            run(tmp_path, "-Sc", "print(next(iter({'apple', 'pear'})))", PYTHONHASHSEED=seed)[1], seed
        )
    apple_first, pear_first = seeds["apple\n"], seeds["pear\n"]

    _, output = run(tmp_path, "check.py", "apple", PYTHONHASHSEED=apple_first)
    [token] = re.findall(r"^replay: TRINAMO_REPLAY=(A2:kill@\S+) \S+ check.py apple$", output, re.MULTILINE)
    _, same = run(tmp_path, "check.py", "apple", PYTHONHASHSEED=apple_first, TRINAMO_REPLAY=token)
    _, other = run(tmp_path, "check.py", "apple", PYTHONHASHSEED=pear_first, TRINAMO_REPLAY=token)
    assert "the replay failed with 1 fault" in same
    assert "not deterministic" in other
    assert "PYTHONHASHSEED" in other


def test_the_guide_shows_the_real_timeline(tmp_path):
    shutil.copy(DOCS / "recipes/test_lease.py", tmp_path)
    _, output = run_pytest(tmp_path, "--runxfail", "-k", "one_job")
    shown = (DOCS / "bugs/simulate.md").read_text().split("```text\n")[1].split("```")[0]
    shown = re.sub(r"(?<=@\w{6}-)\S+", RELEASE, shown)
    assert [line for line in shown.splitlines() if line.strip() not in output] == []
