"""An import says which stored data it has changed, and an export without items keeps the file that it replaces."""

import json
import signal
import subprocess
import sys
from functools import partial
from pathlib import Path

import pytest

from cli.calls import error_of, output_of, run_in_process
from cli.test_import_formats import puts, stored, write
from dynamodb.support.server import command, wait_until
from trinamo.cli.common.service import Service, ServiceError

TEA = {"sku": {"S": "tea"}, "price": {"N": "4"}, "tags": {"SS": ["green", "loose"]}}
MATE = {"sku": {"S": "mate"}, "price": {"N": "6"}}
DELETE_TEA = {"DeleteRequest": {"Key": {"sku": {"S": "tea"}}}}


@pytest.fixture(autouse=True)
def goods(cluster, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    output_of("import", "goods", write("goods.json", json.dumps([TEA, MATE])), "--create", "sku")


def import_json(value, *options):
    ended = run_in_process("import", "goods", write("new.json", json.dumps(value)), *options)
    assert ended.status == 0, ended
    return json.loads(ended.stdout), ended.stderr


def test_an_import_names_the_attributes_that_stored_items_have_lost():
    ended = run_in_process(
        "import", "goods", write("new.csv", "sku,origin\ncocoa,Ghana\ntea,Assam\nmate,Salta\n")
    )
    assert (ended.status, json.loads(ended.stdout)) == (0, {"table": "goods", "items": 3})
    assert ended.stderr == (
        "trinamo: warning: replaced 2 stored items of goods with different ones, which removed the attributes"
        ' price, tags; the first is new.csv:3, {"sku": "tea"}\n'
    )


def test_new_keys_and_equal_items_get_no_warning():
    same_tea = TEA | {"price": {"N": "4.0"}, "tags": {"SS": ["loose", "green"]}}
    assert import_json([same_tea, {"sku": {"S": "cocoa"}}]) == ({"table": "goods", "items": 2}, "")


def test_an_earlier_item_of_the_file_is_no_stored_item():
    _, stderr = import_json([{"sku": {"S": "cocoa"}, "price": {"N": price}} for price in "12"])
    assert "replaced an earlier item" in stderr
    assert "stored" not in stderr


def test_a_failed_import_counts_only_the_stored_items_that_it_has_replaced():
    items = [MATE | {"price": {"N": "7"}}, {"sku": {"S": "cocoa"}, "tags": {"SS": []}}, {"sku": {"S": "tea"}}]
    ended = run_in_process("import", "goods", write("new.json", json.dumps(items)))
    assert ended.status == 1
    assert "replaced 1 stored items of goods with different ones; the first" in ended.stderr
    assert TEA in stored()


@pytest.mark.parametrize("denied", [("BatchGetItem",), ("Scan", "BatchGetItem")])
def test_a_user_who_may_not_read_can_import_and_is_warned(monkeypatch, denied):
    call = Service.call

    def deny(service, operation, request, **options):
        if operation in denied:
            raise ServiceError("AccessDeniedException", "no")
        return call(service, operation, request, **options)

    monkeypatch.setattr(Service, "call", deny)
    result, stderr = import_json([{"sku": {"S": "tea"}}])
    assert result["items"] == 1
    assert "goods may have had items before" in stderr


def test_deletions_are_not_counted_as_imported_items():
    assert import_json({"goods": [DELETE_TEA]}) == ({"table": "goods", "items": 0, "deleted": 1}, "")
    assert stored() == [MATE]


@pytest.mark.parametrize(
    "file",
    [
        {"carts": [DELETE_TEA]},
        {"RequestItems": {"carts": puts(TEA)}},
        {"DataModel": [{"TableName": "carts", "TableData": [TEA]}]},
    ],
    ids=["requests", "whole request", "model"],
)
def test_a_file_for_another_table_gets_a_warning_unless_that_table_is_named(file):
    assert "new.json is for the table carts, but was applied to goods" in import_json(file)[1]
    assert import_json(file, "--from", "carts")[1] == ""


def test_the_name_of_an_array_is_not_taken_for_a_table():
    assert import_json({"rows": [TEA]})[1] == ""


@pytest.mark.slow
@pytest.mark.skipif(sys.platform == "win32", reason="needs SIGINT")
@pytest.mark.parametrize("stop", [signal.SIGINT, signal.SIGTERM])
def test_an_interrupted_import_says_how_far_it_came(stop):
    lines = (json.dumps({"sku": {"S": f"s{number}"}, "text": {"S": "x" * 50_000}}) for number in range(120))
    words = command("import", "goods", "-")
    pipes = {"stdin": subprocess.PIPE, "stderr": subprocess.PIPE, "text": True}
    hear = partial(signal.signal, signal.SIGINT, signal.SIG_DFL)  # a shell's background job ignores it
    with subprocess.Popen(words, preexec_fn=hear, **pipes) as process:
        process.stdin.write("\n".join(lines))
        process.stdin.flush()  # it stays open, so the import cannot end
        wait_until(lambda: len(output_of("scan", "goods", "--select", "sku")) > 27, "two batches arrive", 60)
        process.send_signal(stop)
        assert process.wait(60) == (130 if stop == signal.SIGINT else -stop)
        stderr = process.stderr.read()
    count = int(stderr.partition("trinamo: interrupted; ")[2].split()[0])
    assert 25 <= count <= len(output_of("scan", "goods", "--select", "sku")) - 2 <= count + 25


@pytest.mark.slow
@pytest.mark.parametrize(
    "name",
    ["dump.jsonl", "dump.jsonl.gz", "dump.csv", "dump.tsv", pytest.param("dump.ion", marks=pytest.mark.ion)],
)
def test_an_empty_export_keeps_the_items_of_the_file_that_it_replaces(name):
    output_of("table", "create", "empty", "sku")
    output_of("export", "empty", name)
    output_of("export", "empty", name)  # a file without items is not worth keeping
    output_of("export", "goods", name)
    dump = Path(name).read_bytes()
    write(f"{name}.bak", "the user's own")
    ended = run_in_process("export", "empty", name)
    assert (ended.status, json.loads(ended.stdout)["items"]) == (0, 0)
    assert f"its earlier content is in {name}.2.bak" in ended.stderr
    assert "has no items" in run_in_process("import", "empty", name).stderr
    output_of("export", "empty", name)
    kept = {each.name: each.read_bytes() for each in Path().glob("*.bak")}
    assert kept == {f"{name}.bak": b"the user's own", f"{name}.2.bak": dump}


def test_an_empty_export_fails_if_it_cannot_keep_the_file(monkeypatch):
    def fail(*_):
        raise OSError(28, "No space left on device")

    output_of("table", "create", "empty", "sku")
    monkeypatch.setattr("shutil.copy2", fail)
    assert "cannot keep goods.json as goods.json.bak" in error_of("export", "empty", "goods.json", status=1)
    assert json.loads(Path("goods.json").read_text()) == [TEA, MATE]
