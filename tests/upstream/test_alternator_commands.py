"""The commands and the pytest plugin as processes, in front of the stand-in for Alternator."""

import json
import math
import os
import re
import shutil
import signal
import subprocess
import sys
from contextlib import contextmanager
from pathlib import Path
from xml.etree import ElementTree

import pytest

from dynamodb.support.server import command
from testing.fresh_project import pytest_run, python_run, write
from upstream.alternator import alternator_in_thread
from upstream.engines import key, puts, table

pytestmark = pytest.mark.slow

EXAMPLES = Path(__file__).parents[2] / "docs" / "examples"
STREAM = {"StreamSpecification": {"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"}}
SETTINGS = {"AWS_ACCESS_KEY_ID": "a", "AWS_SECRET_ACCESS_KEY": "b", "TRINAMO_STREAM_DELAY": "0"}

PROGRAM = """
import boto3
from tables import ids, put

client, streams = boto3.client("dynamodb"), boto3.client("dynamodbstreams")
put(client, "parcels")
table = client.describe_table(TableName="parcels")["Table"]
client.list_tags_of_resource(ResourceArn=table["TableArn"])
streams.describe_stream(StreamArn=table["LatestStreamArn"])
print("found", ids(client, "parcels"))
"""


@pytest.fixture
def scylla():
    with alternator_in_thread(shards=4) as stand_in:
        yield stand_in


@pytest.mark.soak  # test_commands.py runs the examples through an upstream too
def test_the_examples_pass_unless_they_need_what_alternator_lacks(scylla, tmp_path):
    shutil.copytree(
        EXAMPLES, tmp_path, dirs_exist_ok=True, ignore=shutil.ignore_patterns("test_least_policy.py")
    )
    flags = f"--dynamodb-upstream={scylla.url}", "--junitxml=results.xml", "-W", "default"
    output = pytest_run(tmp_path, *flags, **SETTINGS)
    for case in ElementTree.parse(tmp_path / "results.xml").iter("testcase"):
        for failure in (*case.iter("failure"), *case.iter("error")):
            assert re.search("Unsupported operation Transact|ReplicaUpdates not supported", failure.text), (
                case.get("name")
            )
    assert int(re.findall(r"(\d+) passed", output)[-1]) >= 27, output
    assert scylla.request("ListTables", {})["TableNames"] == []


def test_run_reports_usage_advice_and_a_policy_with_the_arns_of_aws(scylla, tmp_path):
    declared = table(
        "parcels", **STREAM, PointInTimeRecoverySpecification={"PointInTimeRecoveryEnabled": True}
    )
    write(tmp_path, {"program.py": PROGRAM, "tables.json": json.dumps([declared])})
    flags = (
        "--upstream",
        scylla.url,
        "--init",
        "tables.json",
        "--usage",
        "--advice",
        "--policy-file",
        "policy.json",
    )
    words = "-m", "trinamo.cli.main", "run", *flags, "--", sys.executable, "program.py"
    output = python_run(tmp_path, *words, **SETTINGS)
    assert "found ['a']" in output, output
    assert "UpdateContinuousBackups of table parcels is left out" in output
    assert re.search(r"Scan +1 +1\b", output), output
    policy = (tmp_path / "policy.json").read_text()
    assert ":table/parcels/stream/*" in policy
    assert "dynamodb:ListTagsOfResource" in policy
    assert "scylla" not in policy


@contextmanager
def following(scylla, engine, folder, wait_s=3600):
    """Yield a copy from the stand-in that has finished its scan. The stream then holds back all further changes."""
    scylla.request("CreateTable", table("parcels", **STREAM))
    scylla.request("BatchWriteItem", puts("parcels", 5))
    words = command("copy", scylla.url, engine.url, "--follow")
    settings = os.environ | {"TRINAMO_STREAM_DELAY": str(wait_s)}
    with subprocess.Popen(
        words, cwd=folder, env=settings, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True
    ) as copy:
        try:
            assert "following the source" in copy.stderr.readline()
            scylla.streams.delay_s = math.inf
            scylla.request("PutItem", {"TableName": "parcels", "Item": key("last")})
            copy.send_signal(signal.SIGINT)
            assert any("parcels is not verified yet (differing items: 1)" in line for line in copy.stderr)
            yield copy
        finally:
            copy.kill()


def test_a_copy_that_follows_ends_when_the_late_changes_have_made_it_equal(scylla, engine, tmp_path):
    with following(scylla, engine, tmp_path) as copy:
        scylla.streams.delay_s = 0
        result = json.loads(copy.communicate(timeout=120)[0])
    assert (copy.returncode, result["items"], result["differing"]) == (0, 6, 0)
    assert list(tmp_path.iterdir()) == []


def test_a_script_gets_the_status_1_and_the_keys_if_the_tables_stay_different(scylla, engine, tmp_path):
    with following(scylla, engine, tmp_path, wait_s=0) as copy:
        complaints, result = copy.stderr.read(), json.loads(copy.stdout.read())
        assert (copy.wait(), result["differing"]) == (1, 1)
    assert re.search(r"differs at the key .*last.*\n.*the target differs .* --repair", complaints)
    # The state file and the record of the copy's own writes stay, for that repair.
    assert sorted(each.suffix for each in tmp_path.iterdir()) == [".json", ".writes"]


def test_a_copy_that_is_not_verified_ends_when_the_user_says_so(scylla, engine, tmp_path):
    with following(scylla, engine, tmp_path) as copy:
        copy.send_signal(signal.SIGINT)
        output, complaints = copy.communicate(timeout=120)
    assert (copy.returncode != 0, output) == (True, "")
    assert "run the same command to resume the copy" in complaints
