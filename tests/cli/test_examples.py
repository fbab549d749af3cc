"""The examples in the help of every command are run, in their order, against a cluster with the tables that they need."""

import functools
import gzip
import json
import re
import shlex
import shutil
from collections.abc import Iterator
from pathlib import Path

import click
import pytest

from cli.admin.test_blocked_triggers import block, blockable_project
from cli.calls import output_of, run_in_process
from cli.conftest import use_server
from cli.serve.test_dev import running
from dynamodb.support.clients import connect
from dynamodb.support.server import Server, serving
from migration.directories import unpack
from real_data import dataset
from trinamo.cli.main import trinamo

ORDER = {"customer": {"S": "ada"}, "placed": {"N": "1"}, "paid": {"BOOL": True}}
NO_LONGER_DIFFERENT = {
    "format": "trinamo difference 1",
    "other": "aws://eu-west-1",
    "settings": {"wording": "newer"},
    "requests": [{"operation": "ListTables", "parameters": {}}],
    "rule": {},
    "answers": {"other": {"TableNames": []}},
}


client_of = functools.cache(connect)


def commands(
    group: click.Group, path: tuple[str, ...] = ()
) -> Iterator[tuple[tuple[str, ...], click.Command]]:
    context = click.Context(group)
    for name in group.list_commands(context):
        command = group.get_command(context, name)
        assert command is not None
        yield (*path, name), command
        if isinstance(command, click.Group):
            yield from commands(command, (*path, name))


def lines(command: click.Command) -> list[str]:
    assert command.epilog is not None, f"{command.name} has no examples"
    _, _, shown = command.epilog.partition("Examples:\n")
    found = [line.strip() for line in shown.splitlines()]
    assert found
    assert all(line.startswith("trinamo ") for line in found)
    return found


ALL = {" ".join(path): command for path, command in commands(trinamo)}
TALKING = [
    path
    for path in ALL
    if path.split()[0] not in ("bench", "convert", "dev", "node", "run", "snapshot", "triggers")
]


def prepare(server: Server, path: str) -> None:
    """Make the tables and files that the examples of a command need, except for the tables that they create."""
    client = client_of(server.url)
    names = {
        "orders": [("customer", "S"), ("placed", "N")],
        "airports": [("state", "S"), ("iata", "S")],
        "airports2": [("state", "S"), ("iata", "S")],
    }
    created = {"table": "orders", "table create": "airports", "import": "airports"}.get(path)
    for name, keys in names.items():
        if name != created:
            client.create_table(
                TableName=name,
                KeySchema=[
                    {"AttributeName": key, "KeyType": role}
                    for (key, _), role in zip(keys, ("HASH", "RANGE"), strict=True)
                ],
                AttributeDefinitions=[{"AttributeName": key, "AttributeType": code} for key, code in keys],
                BillingMode="PAY_PER_REQUEST",
            )
    if created != "orders":
        client.put_item(TableName="orders", Item=ORDER)
    if path == "backfill":
        Path("keys.py").write_text("def backfill(order): return {'gpk': order['customer']}", encoding="utf-8")
    if path in ("item delete", "split"):
        second = {**ORDER, "placed": {"N": "2"}, "lines": {"L": []}}
        client.put_item(TableName="orders", Item=second)
    if path in ("backup restore", "backup delete"):
        output_of("backup", "create", "orders", "--name", "nightly")
        output_of("backup", "recovery", "orders", "--on")
        server.change("clock", advance="1h")
    if path == "table create":
        described = output_of("table", "describe", "airports2")
        Path("readings.json").write_text("\n".join(described))
    if path == "credentials":
        Path("policy.json").write_text('{"Statement": {"Effect": "Allow", "Action": "*", "Resource": "*"}}')
        Path("template.yaml").write_text("Resources: {OrdersFunction: {Type: 'AWS::Serverless::Function'}}")
    if path == "replay":
        Path("trinamo-difference.json").write_text(json.dumps(NO_LONGER_DIFFERENT))
    if path == "item transact":
        Path("sale.jsonl").write_text('{"put": "orders", "item": {"customer": "bob", "placed": 1}}')
    if path == "import":
        shutil.copy(dataset("airports.csv"), "airports.csv")
        output_of("import", "airports2", "airports.csv", "--types", "latitude=N,longitude=N")
        output_of("export", "airports2", "airports-export")
        with gzip.open("more.jsonl.gz", "wt") as file:
            file.write(json.dumps({"state": "RI", "iata": "XXX", "runways": 2}))


@pytest.mark.slow
@pytest.mark.parametrize(
    "path", [pytest.param(path, marks=pytest.mark.soak) if path == "sim" else path for path in TALKING]
)
def test_the_examples_in_the_help_work(
    path: str, cluster: Server, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    prepare(cluster, path)
    for line in lines(ALL[path]):
        words = shlex.split(line)[1:]
        if "--aws" in words:  # the cluster takes the place of AWS
            at = words.index("--aws")
            del words[at : at + 2]
        if path == "copy":  # two Regions of the cluster take the places of both sides
            there, here = ("--source-region", "--target-region")[:: 1 if "aws:" in words[1] else -1]
            words[1:3] = cluster.url, cluster.url, there, "eu-west-1", here, "us-east-1"
        if path == "restore":  # the cluster may have had other snapshots before
            words[1:] = output_of("snapshot")
        output_of(*words)


@pytest.mark.slow
@pytest.mark.parametrize("line", lines(ALL["dev"]))
def test_the_examples_of_dev_start_clusters(
    line: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    if "--function" in line:
        recipe = Path(__file__).resolve().parents[2] / "docs/recipes/dev_cluster"
        Path("template.yaml").write_text((recipe / "template.yaml").read_text().replace("Audit", "Totals"))
        shutil.copy(recipe / "audit.py", ".")
        with serving(*shlex.split(line)[2:]) as server:
            assert [each["name"] for each in server.view("triggers")["triggers"]] == ["trades-Totals"]
        return
    table = {
        "TableName": {"Fn::Sub": "orders-${Stage}"},
        "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "S"}],
        "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
        "BillingMode": "PAY_PER_REQUEST",
    }
    resources = {"Orders": {"Type": "AWS::DynamoDB::Table", "Properties": table}}
    Path("template.yaml").write_text(
        json.dumps({"Parameters": {"Stage": {"Type": "String"}}, "Resources": resources})
    )
    with running(*shlex.split(re.sub(r" --port \d+", "", line))[2:]) as dev:
        assert dev.call("ListTables", {}) == {"TableNames": ["orders-test"] if "--init" in line else []}
        dev.stop(said="trinamo: created table orders-test in us-east-1\n" if "--init" in line else "")


@pytest.mark.parametrize("name", ["node", "run"])
def test_the_examples_of_node_and_run_are_valid_calls(name, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("template.yaml").touch()
    for line in lines(ALL[name]):
        # Click keeps the help option of a command's first context, so this one needs the real settings.
        ALL[name].make_context(name, shlex.split(line)[2:], **trinamo.context_settings)


@pytest.mark.slow
@pytest.mark.parametrize("path", [path for path in ALL if path.startswith("bench")])
def test_the_examples_of_bench_are_valid_calls(
    path: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    for name in (
        "here/docs/examples",
        "here/my-project",
        "here/client/javascript",
        "other-worktree/runtime/trinamo",
    ):
        (tmp_path / name).mkdir(parents=True)
    monkeypatch.chdir(tmp_path / "here")
    for line in lines(ALL[path]):
        words = shlex.split(line)[1:]
        ALL[" ".join(words[:2])].make_context(words[1], words[2:], **trinamo.context_settings)


@pytest.mark.slow
def test_the_examples_of_snapshot_work_with_a_data_directory(tmp_path, monkeypatch):
    with serving("--data", str(tmp_path / "data")) as server:
        use_server(server, monkeypatch)
        prepare(server, "snapshot")
        output_of("table", "create", "orders", "customer", "--region", "eu-west-1")
        shown = [output_of(*shlex.split(line)[1:]) for line in lines(ALL["snapshot"])]
        assert "before" in "".join(shown[1])


@pytest.mark.slow
def test_the_examples_of_triggers_unblock_one(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    with serving(*blockable_project()) as server:
        use_server(server, monkeypatch)
        block(server)
        for line in (*lines(ALL["triggers"]), *lines(ALL["triggers bisect"])):
            [shown] = output_of(*shlex.split(line)[1:])
        [skip] = lines(ALL["triggers skip"])
        output_of(*shlex.split(skip)[1:-1], json.loads(shown)["record"]["eventID"])


def test_the_help_explains_shell_completion() -> None:
    shown = "\n".join(output_of("--help"))
    for shell in ("bash", "zsh", "fish"):
        assert f"_TRINAMO_COMPLETE={shell}_source trinamo" in shown


@pytest.mark.rocksdb
def test_the_examples_of_convert_go_there_and_back(tmp_path, monkeypatch):
    monkeypatch.chdir(unpack("format8-stopped", tmp_path).path.parent)
    for line in lines(ALL["convert"]):
        assert run_in_process(*shlex.split(line)[1:]).stdout.startswith("Converted")
