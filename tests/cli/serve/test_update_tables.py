"""`trinamo dev --init` as a process, with a template that has changed since the data was written."""

import json
import os
import subprocess
import sys
from contextlib import contextmanager
from pathlib import Path

import pytest

from cli.calls import error_of
from cli.serve.test_dev import running
from dynamodb.support.backing_up import keys
from server.test_initial_changes import EU, US, gsis, index, recovery, replicas, template

ITEM = {"pk": {"S": "a"}, "g": {"S": "b"}, "bytes": {"B": "AP8="}}


@pytest.fixture
def start(tmp_path, monkeypatch):
    """Runs a server with a template. `told` is what it has written to stderr."""
    monkeypatch.chdir(tmp_path)
    for name in "AWS_REGION", "AWS_DEFAULT_REGION":
        monkeypatch.delenv(name, raising=False)

    @contextmanager
    def start(properties, *flags):
        Path("template.json").write_text(json.dumps(template(**properties)))
        with running("--data", "data", "--init", "template.json", *flags) as dev:
            told = os.read(dev.process.stderr.fileno(), 1 << 16).decode()  # it precedes the ready line
            yield dev, told
            dev.process.terminate()
            dev.process.communicate(timeout=20)

    return start


def shell(line):
    """Run a printed command. The user's own key selects another account."""
    environment = {
        "PATH": os.pathsep.join([str(Path(sys.executable).parent), os.environ["PATH"]]),
        "AWS_ACCESS_KEY_ID": "999999999999",
        "AWS_SECRET_ACCESS_KEY": "any",
        "AWS_EC2_METADATA_DISABLED": "true",
    }
    subprocess.run(["sh", "-c", line.removeprefix("trinamo:")], env=environment, check=True, timeout=60)


@pytest.mark.slow
def test_a_gsi_is_added_with_processes_and_the_printed_commands_change_the_key(start):
    def declared(**more):
        return replicas({"Region": US, "DeletionProtectionEnabled": True, **recovery()}, EU, **more)

    with start(declared()) as (dev, told):
        dev.call("PutItem", {"TableName": "tab", "Item": ITEM})
    changed = declared(KeySchema=keys("pk", "g"), **gsis(index("one", "g")))
    with start(changed, "--update-tables", "--processes") as (dev, told):
        assert told.count("adding the GSI one") == 1
        assert dev.call("Scan", {"TableName": "tab", "IndexName": "one"}, region=EU)["Items"] == [ITEM]
        removal, importing = (line for line in told.splitlines() if "AWS_ACCESS_KEY_ID" in line)
        shell(removal)
    Path("tab.csv").write_text("pk,g\na,b\n")  # the exported item is newer than its seed
    with start(changed, "--port", str(dev.port), "--init", "tab.csv") as (dev, told):
        with pytest.raises(subprocess.CalledProcessError):
            shell(removal)  # recalled by mistake; it must not replace the export with the new, empty table
        shell(importing)
        key = {name: ITEM[name] for name in ("pk", "g")}
        assert dev.call("GetItem", {"TableName": "tab", "Key": key})["Item"] == ITEM


def test_the_flag_needs_a_template_and_own_nodes(tmp_path):
    assert "--update-tables needs --init" in error_of("dev", "--update-tables", status=2)
    refused = error_of(
        "dev", "--update-tables", "--init", str(tmp_path), "--upstream", "http://127.0.0.1:9", status=2
    )
    assert "--update-tables needs Trinamo's own nodes" in refused
