"""Named snapshots, as a user of the commands meets them."""

import json
import shlex
from contextlib import contextmanager

import pytest

from cli.admin.test_blocked_triggers import block, blockable_project, put, taken
from cli.calls import error_of, output_of, run_in_process
from cli.conftest import use_server
from dynamodb.support import clients
from dynamodb.support.server import serving, wait_until

TEMPLATE = """
Resources:
  Orders:
    Type: AWS::DynamoDB::Table
    Properties:
      TableName: orders
      BillingMode: PAY_PER_REQUEST
      KeySchema: [{AttributeName: id, KeyType: HASH}]
      AttributeDefinitions:
        - {AttributeName: id, AttributeType: S}
"""
INDEX = """\
        - {AttributeName: owner, AttributeType: S}
      GlobalSecondaryIndexes:
        - IndexName: by-owner
          KeySchema: [{AttributeName: owner, KeyType: HASH}]
          Projection: {ProjectionType: ALL}
"""


@pytest.fixture
def start(tmp_path, monkeypatch):
    """Start a server on the test's data directory, and make the commands use it."""

    @contextmanager
    def started(*flags):
        with serving("--data", str(tmp_path / "data"), *flags) as server:
            use_server(server, monkeypatch)
            yield server

    return started


def names():
    return [json.loads(line)["name"] for line in output_of("snapshot", "--list")]


def items(table="orders"):
    return sorted(map(json.loads, output_of("scan", table)), key=lambda each: each["id"])


def fill(*ids):
    output_of("table", "create", "orders", "id")
    for id_ in ids:
        output_of("item", "put", "orders", json.dumps({"id": id_}))


@pytest.mark.soak_cases("processes")
@pytest.mark.slow
@pytest.mark.parametrize("flags", [(), ("--processes",)], ids=["one process", "processes"])
def test_a_change_of_the_template_is_rolled_back_after_a_restart(start, tmp_path, flags):
    template = tmp_path / "template.yaml"
    template.write_text(TEMPLATE, encoding="utf-8")
    with start("--init", str(template), *flags) as server:
        output_of("item", "put", "orders", '{"id": "a"}')
        assert output_of("snapshot", "before") == ["before"]
        assert server.stop() == 0
    template.write_text(TEMPLATE + INDEX, encoding="utf-8")
    with start("--init", str(template), "--update-tables", *flags) as server:
        db = clients.connect(server.url)
        assert "GlobalSecondaryIndexes" in db.describe_table(TableName="orders")["Table"]
        output_of("item", "put", "orders", '{"id": "a", "owner": "ann"}')
        output_of("table", "create", "later", "id")
        assert names() == ["before"]
        output_of("restore", "before")
        assert server.stop() == 0
    template.write_text(TEMPLATE, encoding="utf-8")
    with start("--init", str(template), *flags) as server:
        table = clients.connect(server.url).describe_table(TableName="orders")["Table"]
        assert "GlobalSecondaryIndexes" not in table
        assert len(table["AttributeDefinitions"]) == 1
        assert (output_of("table", "list"), items()) == (['"orders"'], [{"id": "a"}])
        output_of("snapshot", "--delete", "before")
        assert names() == []


def test_a_reset_keeps_a_named_snapshot_until_it_is_deleted(start):
    with start():
        fill("a")
        output_of("snapshot", "before")
        output_of("reset")
        [shown] = map(json.loads, output_of("snapshot", "--list"))
        assert (shown["name"], shown["tables"], shown["account"], shown["region"]) == (
            "before",
            1,
            None,
            None,
        )
        output_of("restore", "before")
        assert items() == [{"id": "a"}]
        output_of("snapshot", "--delete", "before")
        assert "there is no snapshot 'before'" in error_of("restore", "before", status=1)
        assert "there is no snapshot 'before'" in error_of("snapshot", "--delete", "before", status=1)


@pytest.mark.slow
def test_a_name_is_never_overwritten_and_its_case_counts(start, tmp_path):
    given = ["before", "Before", "BEFORE", "con", "nul.txt", "a.", "Z" * 100]
    with start():
        fill()
        for name in given:
            output_of("item", "put", "orders", json.dumps({"id": "a", "name": name}))
            output_of("snapshot", name)
        assert "'before' exists" in error_of("snapshot", "before", status=1)
        assert names() == given
        for name in given:
            output_of("restore", name)
            assert items() == [{"id": "a", "name": name}]
    files = {path.name.lower() for path in (tmp_path / "data/snapshots").glob("all.*.snapshot")}
    assert len(files) == len(given)


@pytest.mark.slow
def test_a_name_that_cannot_be_used_is_refused_before_anything_is_written(start, tmp_path):
    with start():
        for name in "", "../up", "a/b", "a\\b", ".hidden", "two words", "é", "a\n", "a:b", "x" * 101:
            assert "the name of a snapshot has" in error_of("snapshot", name, status=1)
            assert "there is no snapshot" in error_of("restore", name, status=1)
        assert "there is no snapshot" in error_of("snapshot", "--delete", "../n1/CURRENT", status=1)
        assert "looks like the ID" in error_of("snapshot", "s1-5f0c92ae", status=1)
        assert "12 digits" in error_of("snapshot", "a", "--account", "../up", status=1)
        assert "`trinamo snapshot --list`" in error_of("snapshot", "list", status=2)
        assert "`trinamo snapshot --delete NAME`" in error_of("snapshot", "delete", "before", status=2)
        assert "--delete takes a NAME" in error_of("snapshot", "--delete", status=2)
        assert "--list takes no NAME" in error_of("snapshot", "a", "--list", status=2)
    assert not (tmp_path / "data/snapshots").exists()


@pytest.mark.slow
def test_the_name_of_a_backup_gets_the_command_that_works(start):
    with start():
        output_of("table", "create", "orders", "id", "--region", "eu-west-1")
        output_of("backup", "create", "orders", "--name", "nightly", "--region", "eu-west-1")
        for words in ("restore", "nightly"), ("snapshot", "--delete", "nightly"):
            command = shlex.split(error_of(*words, status=1).split("`")[1])
            output_of(*command[1:])
        assert output_of("table", "list", "--region", "eu-west-1") == ['"orders"', '"orders-restored"']
        assert output_of("backup", "list", "--region", "eu-west-1") == []


@pytest.mark.slow
def test_a_damaged_file_changes_no_table_and_can_be_deleted(start, tmp_path):
    file = tmp_path / "data/snapshots/all.before.snapshot"
    with start() as server:
        fill("a")
        output_of("snapshot", "before")
        output_of("item", "put", "orders", '{"id": "b"}')
        whole = file.read_bytes()
        for damaged in whole[:-1], whole[:-1] + bytes([whole[-1] ^ 1]), b"":
            file.write_bytes(damaged)
            assert f"{file} is damaged" in error_of("restore", "before", status=1)
            assert "is damaged" in server.try_change("reset", snapshot="before")[1]["error"]
    with start():
        assert items() == [{"id": "a"}, {"id": "b"}]
        assert "is damaged" in json.loads(output_of("snapshot", "--list")[0])["problem"]
        output_of("snapshot", "--delete", "before")
    assert not file.exists()


@pytest.mark.slow
def test_without_a_directory_the_command_says_that_the_snapshot_will_end(monkeypatch):
    with serving("--processes") as server:
        use_server(server, monkeypatch)
        fill("a")
        assert "without --data" in run_in_process("snapshot", "before").stderr
        output_of("reset")
        output_of("fault", "crash", "--node", "n1")  # another process must read the file from that of n1
        wait_until(lambda: run_in_process("restore", "before").status == 0, "the restore succeeds", 60)
        assert items() == [{"id": "a"}]
        output_of("snapshot", "--delete", "before")
        assert names() == []


@pytest.mark.slow
@pytest.mark.parametrize("flags", [(), ("--processes",)], ids=["one process", "processes"])
def test_a_restore_loses_neither_unprocessed_records_nor_a_backup(start, tmp_path, monkeypatch, flags):
    monkeypatch.chdir(tmp_path)
    with start(*blockable_project(), *flags) as server:
        block(server)
        assert "has unprocessed records" in error_of("snapshot", "before", status=1)
        [id_] = output_of("snapshot")
        output_of("backup", "create", "orders", "--name", "safety")
        restored = run_in_process("restore", id_)
        assert restored.status == 0
        words = shlex.split(restored.stderr.split("`")[1])[1:]
        assert words[:2] == ["triggers", "replay"]
        server.kill_and_wait_for_nodes()
    with start(*blockable_project(), *flags):
        kept = [json.loads(line)["record"] for line in output_of("triggers", "discarded", words[2])]
        assert kept[-1]["dynamodb"]["Keys"] == {"id": {"S": "c"}}
        assert len(output_of("backup", "list")) == 1


def remedy_of(error, server):
    """Return the arguments of the command in an error."""
    [_, *words] = shlex.split(error.split("`")[1])
    assert words[-2:] == ["--endpoint", server.url]
    return words


@pytest.mark.soak_cases("processes")
@pytest.mark.slow
@pytest.mark.parametrize("flags", [(), ("--processes",)], ids=["one process", "processes"])
def test_a_trigger_of_an_earlier_start_counts_until_it_is_forgotten(start, tmp_path, monkeypatch, flags):
    monkeypatch.chdir(tmp_path)
    with start(*blockable_project(), *flags) as server:
        block(server)
    with start(*flags) as server:
        [id_] = output_of("snapshot")
        forget = remedy_of(error_of("snapshot", "before", status=1), server)
        output_of(*forget)
        assert output_of("snapshot", "before") == ["before"]
        assert "start the server with it again" in run_in_process("restore", id_).stderr


@pytest.mark.soak_cases("processes")
@pytest.mark.slow
@pytest.mark.parametrize("flags", [(), ("--processes",)], ids=["one process", "processes"])
def test_the_commands_in_the_refusals_lead_past_each_failing_record(start, tmp_path, monkeypatch, flags):
    monkeypatch.chdir(tmp_path)
    with start(*blockable_project(), *flags) as server:
        block(server)
        put(server, "bad too")
        skips = 0
        for _ in range(10):
            if (ended := run_in_process("snapshot", "before")).status == 0:
                break
            if "Stop the writers" not in ended.stderr:  # on a busy machine, the handler may need longer
                words = remedy_of(ended.stderr, server)
                output_of(*words)
                skips += words[1] == "skip"
        assert (names(), skips, sorted(taken())) == (["before"], 2, ["a", "c"])


@pytest.mark.slow
def test_a_restore_that_cannot_fit_names_the_remedies_that_keep_its_snapshot(start, monkeypatch):
    monkeypatch.setenv("TRINAMO_STORAGE_ENGINE", "portable")
    monkeypatch.setenv("TRINAMO_PORTABLE_MEMORY", "16MiB")
    with start() as server:
        fill("a")
        for number in range(10):
            output_of("item", "put", "orders", json.dumps({"id": str(number), "text": "x" * 320_000}))
        [id_] = output_of("snapshot")
        output_of("snapshot", "before")
        output_of("item", "put", "orders", '{"id": "b"}')
        unnamed, named = (error_of("restore", each, status=1) for each in (id_, "before"))
        assert "needs a restart, which ends this snapshot" in unnamed
        assert "trinamo reset" not in unnamed
        assert "Start the server again with a higher TRINAMO_PORTABLE_MEMORY" in named
        assert remedy_of(named, server)[0] == "reset"
    monkeypatch.setenv("TRINAMO_PORTABLE_MEMORY", "64MiB")
    with start():
        output_of("restore", "before")
        assert len(items()) == 11
