"""An import loses nothing unasked, and an export without items keeps the file that it replaces."""

import json
import signal
import subprocess
import sys
import tracemalloc
from functools import partial
from pathlib import Path

import pytest

from cli.calls import error_of, output_of, run_in_process
from cli.data.test_import_formats import puts, stored, write
from dynamodb.support import clients
from dynamodb.support.server import command, wait_until
from trinamo.cli.common.service import Service, ServiceError
from trinamo.formats.streams import PIECE_SIZE
from trinamo.item_files.changes import ReadOptions, put
from trinamo.item_files.checked_changes import checked_changes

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


def refusal(value, *options, status=1):
    """Return the error of an import, which must leave the table as it was."""
    text = value if isinstance(value, str) else "\n".join(map(json.dumps, value))
    before = stored()
    message = error_of("import", "goods", write("new.json", text), *options, status=status)
    assert stored() == before
    return message


NEW = [{"sku": {"S": f"new{number}"}} for number in range(110)]  # more than one batch of reads or writes


@pytest.mark.parametrize(
    ("item", "effect"),
    [
        ({"sku": TEA["sku"], "origin": {"S": "Assam"}}, "remove price, tags from"),
        (TEA | {"price": {"N": "5"}, "tags": {"SS": ["loose", "green"]}}, "change price in"),
        (TEA | {"origin": {"S": "Assam"}}, "change origin in"),
        (TEA | {"price": {"S": TEA["price"]["N"]}}, "change price from N to S in"),
    ],
    ids=["fewer attributes", "another value", "more attributes", "another type"],
)
def test_a_stored_item_changes_only_with_replace(item, effect):
    assert refusal([*NEW, item]) == (
        f'trinamo: new.json:111: this would {effect} the stored item of goods with sku = "tea";'
        " nothing was imported: to replace whole stored items, add --replace\n"
    )
    assert import_json([item], "--replace") == ({"table": "goods", "items": 1}, "")
    assert [each.keys() for each in stored()] == [MATE.keys(), item.keys()]


def test_a_pipe_is_checked_as_a_whole():
    rows = "sku\n" + "".join(f"new{number}\n" for number in range(60))
    ended = run_in_process("import", "goods", "-", stdin=f"{rows}mate\n".encode())
    assert (ended.status, stored()) == (1, [MATE, TEA])
    assert "stdin:62: this would remove price" in ended.stderr
    assert run_in_process("import", "goods", "-", stdin=rows.encode()).status == 0
    assert len(stored()) == 62


def test_a_key_that_a_read_leaves_unprocessed_is_still_checked(cluster):
    cluster.change("faults", verb="unprocessed", table="goods", items=2, count=1)
    assert "would remove price" in refusal([{"sku": MATE["sku"]}, NEW[0], {"sku": TEA["sku"]}])


def test_new_keys_and_equal_items_get_no_warning():
    same_tea = TEA | {"price": {"N": "4.0"}, "tags": {"SS": ["loose", "green"]}}
    assert import_json([same_tea, {"sku": {"S": "cocoa"}}]) == ({"table": "goods", "items": 2}, "")


@pytest.mark.parametrize("options", [(), ("--replace",)], ids=["no flag", "replace"])
def test_different_rows_with_one_key_are_refused(options):
    message = refusal([*NEW, NEW[3] | {"price": {"N": "1"}}], *options)
    assert (
        'new.json:111: this item has the same key as a different one at new.json:4 (sku = "new3")' in message
    )


def test_the_message_counts_all_repeated_keys():
    again = [item | {"price": {"N": price}} for item in NEW[:50] for price in "12"]
    message = refusal([*NEW, NEW[60], *again])
    assert (
        'new.json:112: this item has the same key as a different one at new.json:1 (sku = "new0")' in message
    )
    assert '; 50 keys have this problem, and the next are sku = "new1" at new.json:114, ' in message
    assert "new9" not in message


def test_different_rows_in_the_files_of_a_directory_create_no_table():
    write("parts/a.csv", "day,sku\n1,tea\n")
    write("parts/b.csv", "day,sku\n2,tea\n1.0,mate\n")
    assert "a.csv:2 (day = " in error_of("import", "sales", "parts", "--create", "day:N", status=1)
    assert "sales" not in "".join(output_of("table", "list"))


def test_changes_whose_order_has_a_meaning_need_no_flag():
    cheap, dear = ({"sku": TEA["sku"], "price": {"N": price}} for price in "19")
    assert import_json({"goods": [DELETE_TEA, *puts(cheap)]})[1] == ""
    assert stored() == [MATE, cheap]
    images = [{"Keys": {"sku": TEA["sku"]}, "NewImage": each} for each in (TEA, dear)]
    assert import_json(images) == ({"table": "goods", "items": 2, "replaced": 1}, "")
    assert stored() == [MATE, dear]
    assert "same key as a different one" in refusal([images[0], cheap])


@pytest.mark.ion
def test_an_incremental_export_in_ion_needs_no_flag():
    output_of("import", "goods", write("f.ion", '{Record:{Keys:{sku:"tea"},NewImage:{sku:"tea"}}}'))
    assert stored() == [MATE, {"sku": TEA["sku"]}]


@pytest.mark.parametrize(
    ("item", "cause"),
    [
        ({"sku": {"S": "cocoa"}, "tags": {"SS": []}}, "may not be empty"),
        ({"sku": {"S": ""}}, "the key sku is empty"),
        ({"sku": {"S": "é" * 1025}}, "the key sku is longer than 2,048 bytes"),
        ({"sku": {"S": "cocoa"}, "text": {"S": "x" * 410_000}}, "limit of 400 KB"),
    ],
    ids=["empty set", "empty key", "long key", "large item"],
)
def test_an_invalid_item_at_the_end_leaves_the_table_unchanged(item, cause):
    message = refusal([*NEW[:30], item], "--replace")
    assert "new.json:31: " in message
    assert cause in message


@pytest.mark.parametrize(
    ("value", "cause"),
    [({"S": ""}, "is empty: omit the attribute"), ({"N": "1"}, "is of type N, but an index's")],
)
def test_an_invalid_key_of_an_index_is_found_before_the_first_write(cluster, value, cause):
    clients.connect(cluster.url).create_table(
        TableName="stock",
        KeySchema=[{"AttributeName": "sku", "KeyType": "HASH"}],
        AttributeDefinitions=[{"AttributeName": name, "AttributeType": "S"} for name in ("sku", "shelf")],
        GlobalSecondaryIndexes=[
            {
                "IndexName": "by-shelf",
                "KeySchema": [{"AttributeName": "shelf", "KeyType": "HASH"}],
                "Projection": {"ProjectionType": "ALL"},
            }
        ],
        BillingMode="PAY_PER_REQUEST",
    )
    path = write("new.json", json.dumps([*NEW[:30], TEA | {"shelf": value}]))
    assert f"item 31: the key shelf {cause}" in error_of("import", "stock", path, status=1)
    assert stored("stock") == []


@pytest.mark.parametrize(
    "file",
    [
        {"Item": NEW[0], "Spare": TEA},
        {"Items": [NEW[0]], "Spare": {"tea": TEA}},
        {"Items": [NEW[0]], "Spare": [TEA]},
        {"rows": [NEW[0]], "Spare": TEA},
    ],
    ids=["record", "map in a page", "array in a page", "array"],
)
def test_an_item_beside_those_that_are_read_is_refused(file):
    assert "Spare contains an item that would not be read" in refusal([file])


def test_plain_json_has_items_only_in_arrays():
    about = {"sku": "export-7", "at": "noon"}
    assert "skipped about" in import_json({"about": about, "rows": [{"sku": "cocoa"}]}, "--plain")[1]
    assert stored() == [{"sku": {"S": "cocoa"}}, MATE, TEA]
    for spare in [about], {"more": [about]}:
        assert "Spare contains an item" in refusal([{"Items": [{"sku": "chai"}], "Spare": spare}], "--plain")


def test_other_data_beside_an_item_is_named():
    assert "skipped Origin" in import_json([{"Item": NEW[0], "Origin": {"system": "shop"}}])[1]


@pytest.mark.parametrize("size", [1, PIECE_SIZE * 3], ids=["small", "read member by member"])
def test_objects_that_have_run_together_are_refused(size):
    first = json.dumps(NEW[0] | {"text": {"S": "x" * size}})
    assert "an object repeats sku" in refusal(f"[{first[:-1]}, {json.dumps(NEW[1])[1:]}]")
    assert output_of("import", "goods", write("same.json", f"{first[:-1]}, {json.dumps(NEW[0])[1:]}"))


@pytest.mark.slow
def test_the_checked_input_does_not_stay_in_memory():
    options = ReadOptions(key=("sku",), key_types={"sku": "S"})
    tracemalloc.start()
    try:
        with checked_changes() as changes:
            for number in range(10_000):
                changes.add(put({"sku": {"S": str(number)}, "text": {"S": "x" * 500}}, "stdin"), options)
            assert sum(1 for _ in changes.plain_puts()) == sum(1 for _ in changes) == 10_000
        assert tracemalloc.get_traced_memory()[1] < 300_000
    finally:
        tracemalloc.stop()


@pytest.mark.parametrize("denied", [("BatchGetItem",), ("Scan", "BatchGetItem")])
def test_a_user_who_may_not_read_needs_replace(monkeypatch, denied):
    call = Service.call

    def deny(service, operation, request, **options):
        if operation in denied:
            raise ServiceError("AccessDeniedException", "no")
        return call(service, operation, request, **options)

    monkeypatch.setattr(Service, "call", deny)
    path = write("new.json", json.dumps(NEW[:1]))
    message = error_of("import", "goods", path, status=1)
    assert "cannot check whether stored items of goods would change (AccessDenied" in message
    assert import_json(NEW[:1], "--replace") == ({"table": "goods", "items": 1}, "")
    output_of("import", "fresh", path, "--create", "sku")  # its own new table needs no reads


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
def test_a_file_for_another_table_is_refused_unless_that_table_is_named(file):
    assert "new.json is for the table carts, and goods already has items" in refusal(
        [file], "--replace", status=2
    )
    assert import_json(file, "--from", "carts")[1] == ""


def test_the_name_of_an_array_is_not_taken_for_a_table():
    assert import_json({"rows": [TEA]})[1] == ""


@pytest.mark.slow
@pytest.mark.skipif(sys.platform == "win32", reason="needs SIGINT")
@pytest.mark.parametrize("stop", [signal.SIGINT, signal.SIGTERM])
def test_an_interrupted_import_says_how_far_it_came(cluster, stop):
    write("many.csv", "sku\n" + "".join(f"s{number}\n" for number in range(5000)))
    cluster.change("faults", verb="delay", operation="BatchWriteItem", ms=300)
    with importing("many.csv") as process:
        wait_until(lambda: len(output_of("scan", "goods", "--select", "sku")) > 27, "two batches arrive", 60)
        process.send_signal(stop)
        assert process.wait(60) == (130 if stop == signal.SIGINT else -stop)
        stderr = process.stderr.read()
    count = int(stderr.partition("trinamo: interrupted; ")[2].split()[0])
    assert 25 <= count <= len(output_of("scan", "goods", "--select", "sku")) - 2 <= count + 25


@pytest.mark.slow
@pytest.mark.skipif(sys.platform == "win32", reason="needs SIGINT")
def test_an_import_that_is_interrupted_while_it_reads_writes_nothing():
    lines = (json.dumps({"sku": {"S": f"s{number}"}, "text": {"S": "x" * 50_000}}) for number in range(120))
    with importing("-") as process:
        process.stdin.write("\n".join(lines))
        process.stdin.flush()  # it stays open, so the import cannot end
        process.send_signal(signal.SIGINT)
        process.stdin.close()  # Ctrl-C also ends the writer, and Python may see the signal only after its read
        assert process.wait(60) == 130
        assert "trinamo: interrupted; nothing was imported\n" in process.stderr.read()
    assert stored() == [MATE, TEA]


def importing(path):
    pipes = {"stdin": subprocess.PIPE, "stderr": subprocess.PIPE, "text": True}
    hear = partial(signal.signal, signal.SIGINT, signal.SIG_DFL)  # a shell's background job ignores it
    return subprocess.Popen(command("import", "goods", path), preexec_fn=hear, **pipes)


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
