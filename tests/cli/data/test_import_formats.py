"""`trinamo import` reads files as people have them, and says what it skipped or guessed."""

import gzip
import io
import json
import sys
from pathlib import Path

import pytest

from cli.calls import error_of, output_of, run_in_process
from trinamo.cli.main import run

TEA = {"sku": {"S": "tea"}, "origin": {"S": "Ceylon"}}
MATE = {"sku": {"S": "maté"}, "origin": {"S": "Paraná"}}
BOTH = [MATE, TEA]
CSV = "sku,origin\r\ntea,Ceylon\r\nmaté,Paraná\r\n"
ION = '$ion_1_0 {Item:{sku:"tea",origin:"Ceylon"}}\n$ion_1_0 {Item:{sku:"maté",origin:"Paraná"}}\n'
OTHER = {"sku": {"S": "other"}}


def pretty(*values, **options):
    return "\n".join(json.dumps(value, indent=2, ensure_ascii=False, **options) for value in values)


def puts(*items):
    return [{"PutRequest": {"Item": item}} for item in items]


def plain(item):
    return {name: value["S"] for name, value in item.items()}


@pytest.fixture(autouse=True)
def folder(cluster, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def write(name, content):
    Path(name).parent.mkdir(parents=True, exist_ok=True)
    Path(name).write_bytes(content if isinstance(content, bytes) else content.encode())
    return name


def stored(table="goods"):
    return sorted(
        map(json.loads, output_of("scan", table, "--dynamodb-json")), key=lambda item: str(item["sku"])
    )


def imported(path, *options, stdin=b""):
    """Import into the table `goods`, and return its items and the warnings."""
    ended = run_in_process("import", "goods", path, "--create", "sku", *options, stdin=stdin)
    assert ended.status == 0, ended
    return stored(), ended.stderr


def refusal(path, *options, status=1):
    return error_of("import", "goods", path, "--create", "sku", *options, status=status)


SCAN = pretty({"Items": BOTH, "Count": 2})
MODEL = {"DataModel": [{"TableName": "t", "TableData": [TEA], "TableFacets": [{"TableData": [MATE]}]}]}
READ = {
    "bom.json": SCAN.encode("utf-8-sig"),
    "pages.json": pretty({"Count": 1, "Items": [TEA], "LastEvaluatedKey": TEA}, {"Items": [MATE]}, {"Items": []}),
    "slurped.json": pretty([{"Items": [TEA]}, {"Items": [MATE]}]),
    "blank.json": "\r\n\r\n" + pretty(BOTH),
    "commas.json": f"{json.dumps(TEA)},\n{json.dumps(MATE)},\n",
    "request.json": pretty({"Catalog": puts(*BOTH, OTHER)}, {"Catalog": [{"DeleteRequest": {"Key": OTHER}}]}),
    "whole-request.json": pretty({"RequestItems": {"goods": puts(*BOTH)}, "ReturnConsumedCapacity": "NONE"}),
    "model.json": pretty(MODEL),
    "pipeline": "\n".join(json.dumps(item).replace('"S"', '"s"') for item in BOTH),
    "goods.ion": ION,
    "list.ion": '$ion_1_0 [{Item:{sku:"tea",origin:"Ceylon"}}, {Item:{sku:"maté",origin:"Paraná"}}]',
    "goods.txt": ION.encode("utf-8-sig"),
    "semicolons.csv": CSV.replace(",", ";"),
    "bars.txt": CSV.replace(",", "|"),
    "declared.csv": "sep=:\r\n" + CSV.replace(",", ":"),
    "tabs.txt": CSV.replace(",", "\t").encode("utf-8-sig"),
    "mac.csv": CSV.replace("\r\n", "\r"),
    "empty.csv": ",,,\n\n,sku,origin,\n,tea,Ceylon,\n,,,\n \n,maté,Paraná\n,,,\n",
    "pandas.csv": ",sku,origin\n0,tea,Ceylon\n1,maté,Paraná\n",
    "GOODS.CSV": CSV,
    "GOODS.CSV.GZ": gzip.compress(CSV.encode()),
    "packed.csv": gzip.compress(CSV.encode()),
    "unpacked.json.gz": SCAN,
}  # fmt: skip


@pytest.mark.slow
@pytest.mark.parametrize("name", READ)
def test_a_file_is_read_in_the_form_that_it_has(name):
    assert imported(write(name, READ[name])) == (BOTH, "")


@pytest.mark.parametrize(
    "text", [CSV, SCAN, pytest.param(ION, marks=pytest.mark.ion)], ids=["csv", "json", "ion"]
)
def test_the_format_of_stdin_is_known_by_its_content(text):
    assert imported("-", stdin=gzip.compress(text.encode())) == (BOTH, "")


WARNED = {
    "spaces.csv": ('sku, origin\ntea, "Ceylon"\nmaté, Paraná\n', "spaces.csv:1: removed the spaces"),
    "padded.csv": (CSV.replace("sku,origin", " sku,origin "), "padded.csv:1: removed the spaces"),
    "title.csv": ("Stock, in May\n\n" + CSV, "title.csv:1: skipped the text above the header in line 3"),
    "tables.json": (pretty({"carts": puts(OTHER), "goods": puts(*BOTH)}), "skipped the items of carts"),
    "wrapped.json": (pretty({"version": 2, "rows": BOTH}), "skipped version"),
    "sorted-model.json": (
        pretty(
            {"DataModel": [{"TableName": "goods", "TableData": BOTH}, *MODEL["DataModel"]]}, sort_keys=True
        ),
        "skipped the items of t",
    ),
}


@pytest.mark.slow
@pytest.mark.parametrize("name", WARNED)
def test_what_is_skipped_or_guessed_is_told(name):
    content, warning = WARNED[name]
    items, stderr = imported(write(name, content))
    assert items == BOTH
    assert warning in stderr
    assert stderr.count("\n") == 1


DEEP = 5000
REFUSED = {
    "excel.csv": (CSV.encode("cp1252"), (), 'in line 3 is not UTF-8: save the file as UTF-8 ("CSV UTF-8" in Excel), or name'),
    "powershell.json": (SCAN.encode("utf-16"), (), "in line 1 is not UTF-8: save the file as UTF-8, or name"),
    "unmarked.csv": ("sku\ntea\n".encode("utf-16-le"), (), "the file is not UTF-8 text: name its encoding with --encoding"),
    "unmarked.json": (json.dumps([TEA]).encode("utf-16-le"), (), "is not UTF-8 text: save the file as UTF-8, or name its encoding with --encoding"),
    "unmarked.jsonl": (json.dumps(TEA).encode("utf-32-be"), (), "is not UTF-8 text: save the file as UTF-8, or name"),
    "misnamed.csv": (SCAN, (), "if the file is JSON, rename it or specify --format json"),
    "misnamed.json": (CSV, (), "misnamed.json contains neither JSON lines"),
    "case.csv": ("SKU;origin\na;b\n", (), "case.csv:1: there is no column sku for the table's key; the columns are SKU, origin"),
    "colons.csv": ("sku:origin\na:b\n", (), "--delimiter"),
    "number.csv": ("sku,a,b\nx,1,\"1,5\"\n", ("--types", "a=N,b=N"), "number.csv:2: '1,5' in column b is not of type N"),
    "no-key.csv": ("sku,origin\n,Assam\n", (), "no-key.csv:2: the item lacks the key sku; it has origin"),
    "deep.csv": ("sku,x\na," + "[" * 40 * DEEP + "]" * 40 * DEEP, ("--types", "x=L"), "nested too deeply"),
    "deep.json": ("[" * DEEP + "]" * DEEP, (), "nested too deeply"),
    "deep.ion": ("{Item:{x:" + "[" * DEEP + "]" * DEEP + "}}", (), "nested too deeply"),
    "comma.json": ('[\n  {"sku": {"S": "a"},}\n]', (), "comma.json:2: this is not JSON, at column 22: JSON does not allow a comma after"),
    "comment.json": ("// goods\n[]", (), "comment.json:1: this is not JSON, at column 1: JSON does not allow comments"),
    "schema.json": ('{"TableName": "t", "KeySchema": [{"AttributeName": "sku"}]}', (), "declares a table"),
    "actions.json": ('[{"Put": {"TableName": "t"}}]', (), "`trinamo item transact` reads it"),
    "typed.json": (json.dumps(TEA), ("--plain",), "omit --plain to read DynamoDB JSON"),
    "sheet.xlsx": (b"PK\x03\x04\x14\x00", (), "is an Excel workbook, which is not supported: convert the items to JSON or CSV"),
    "goods.yaml": ("- sku: tea\n", (), "is YAML, which is not supported"),
    "date.ion": ('{Item:{sku:"a",picked:2020-05-01T}}', (), "date.ion, item 1: this is not valid DynamoDB Ion: picked is a timestamp"),
    "open.ion": ("$ion_1_0 [", (), "open.ion, item 1: this is not valid DynamoDB Ion"),
    "cut.ion": ('{Item:{sku:"a"', (), "cut.ion, item 1: this is not valid DynamoDB Ion"),
}  # fmt: skip


@pytest.mark.slow
@pytest.mark.parametrize(
    "name", [pytest.param(each, marks=pytest.mark.ion) if each.endswith(".ion") else each for each in REFUSED]
)
def test_a_refusal_names_the_cause_and_leaves_no_table(name):
    content, options, cause = REFUSED[name]
    assert cause in refusal(write(name, content), *options)
    assert output_of("table", "list") == []


@pytest.mark.parametrize(
    ("value", "cause"),
    [
        ('{"L": [' * 200 + "]}" * 200, "it is nested too deeply"),
        ('{"S": "\\ud800"}', "it contains half of a surrogate"),
    ],
    ids=["deep", "surrogate"],
)
def test_an_item_that_no_request_can_hold_is_one_line(value, cause):
    assert f"f.jsonl:1: {cause}" in refusal(write("f.jsonl", f'{{"sku": {{"S": "a"}}, "x": {value}}}'))


def test_an_item_that_the_service_refuses_is_named():
    path = write("f.jsonl", f'{json.dumps(TEA)}\n{{"sku": {{"S": "a"}}, "x": {{"SS": []}}}}')
    assert "f.jsonl:2: One or more parameter values were invalid" in refusal(path)


@pytest.mark.slow
def test_an_error_behind_the_first_ion_value_is_not_lost():
    content = gzip.compress((ION + " " * 200_000).encode())[:-20]
    assert "Compressed file ended" in refusal(write("f.ion.gz", content))


def test_errors_and_warnings_escape_control_characters():
    assert "the columns are \\x1b]hi\\x07" in refusal(write("f.csv", "\x1b]hi\a\nb\n"))
    assert "\x1b" not in refusal(write("f.csv", "sku,n\na,\x1b[5m\n"), "--types", "n=N")
    assert "skipped \\x9b2J" in imported(write("f.json", pretty({"\x9b2J": 1, "rows": BOTH})))[1]


@pytest.mark.slow
@pytest.mark.parametrize("name", ["Item", "Keys", "NewImage", "Items", "RequestItems", "Put"])
def test_an_attribute_may_have_the_name_of_a_wrapper(name):
    items = [{**MATE, name: {"L": [{"S": "x"}]}}, {**TEA, name: {"M": {"S": {"S": "x"}}}}]
    assert imported(write("f.jsonl", "\n".join(map(json.dumps, items)))) == (items, "")


@pytest.mark.slow
@pytest.mark.parametrize(
    "value",
    [{"Items": list(map(plain, BOTH))}, {"t": puts(*map(plain, BOTH))}, {"rows": list(map(plain, BOTH))}],
)
def test_plain_items_are_found_in_containers(value):
    assert imported(write("f.json", pretty(value)), "--plain") == (BOTH, "")


def test_a_plain_item_with_a_list_of_maps_is_one_item():
    [item], _ = imported(write("f.json", pretty({"Items": [{"sku": "inner"}], "sku": "outer"})), "--plain")
    assert item == {"sku": {"S": "outer"}, "Items": {"L": [{"M": {"sku": {"S": "inner"}}}]}}


def test_one_of_several_tables_is_chosen_by_name():
    path = write("f.json", pretty({"carts": puts(OTHER), "stock": puts(*BOTH)}))
    assert "has the tables carts, stock: choose one with --from" in refusal(path, status=2)
    assert "has the tables t:" in refusal(write("m.json", pretty(MODEL)), "--from", "stock", status=2)
    assert imported(path, "--from", "stock")[0] == BOTH


def test_the_folders_of_dynamodump_are_read():
    for table, pages in {"stock": [[TEA], [MATE]], "carts": [[OTHER]]}.items():
        write(f"dump/{table}/schema.json", pretty({"Table": {"TableName": table}}))
        for number, page in enumerate(pages, start=1):
            write(f"dump/{table}/data/{number:04}.json", pretty({"Count": 1, "Items": page}))
    assert imported("dump/stock") == (BOTH, "")
    assert imported("dump", "--from", "stock") == (
        BOTH,
        "trinamo: warning: dump: skipped the items of carts\n",
    )


def test_skipped_files_of_a_directory_are_named():
    write("seed/_GOODS.JSON", SCAN)
    write("seed/._GOODS.JSON", b"\0\5\x16\7")
    write("seed/more.csv", "sku\nother\n")
    assert imported("seed") == (BOTH, "trinamo: warning: seed: skipped more.csv\n")


def test_a_file_without_items_is_told():
    assert imported(write("f.csv", "sku,origin\n")) == ([], "trinamo: warning: f.csv has no items\n")


@pytest.mark.parametrize(
    ("text", "encoding"), [(CSV, "utf-8"), (CSV, "utf-16-le"), (SCAN, "utf-16-be")], ids=len
)
def test_a_named_encoding_may_have_a_byte_order_mark(text, encoding):
    assert imported(write("f.txt", f"\ufeff{text}".encode(encoding)), "--encoding", encoding) == (BOTH, "")


def test_an_encoding_can_be_named():
    items, stderr = imported(write("f.csv", "sku\n緑茶\n".encode("shift_jis")), "--encoding", "shift_jis")
    assert (items, stderr) == ([{"sku": {"S": "緑茶"}}], "")
    assert "is not an encoding" in refusal("f.csv", "--encoding", "hex", status=2)


EVERY_TYPE = {
    "sku": {"N": "7"},
    "n": {"N": "-1.5"},
    "ok": {"BOOL": True},
    "tags": {"SS": ["a, b"]},
    "sizes": {"NS": ["3"]},
    "box": {"M": {"w": {"N": "2"}}},
    "log": {"L": [{"S": "x"}]},
}
CELLS = '"7","-1.5","true","{ ""a, b"" } ","{ 3 }","{ ""w"" : { ""N"" : ""2"" }}","[ { ""S"" : ""x"" }]"'


def test_the_older_console_has_types_in_its_header():
    header = ",".join(f'"{name} ({code})"' for name, value in EVERY_TYPE.items() for code in value)
    path = write("f.csv", f'{header},"n (NULL)"\n{CELLS},\n"8",,,,,,,"true"\n"9"')
    assert imported(path) == ([EVERY_TYPE, {"sku": {"N": "8"}, "n": {"NULL": True}}, {"sku": {"N": "9"}}], "")


def test_a_name_that_only_looks_typed_is_kept():
    assert imported(write("f.csv", "sku,shirt (M)\na,3\n"))[0] == [
        {"sku": {"S": "a"}, "shirt (M)": {"S": "3"}}
    ]


def test_the_types_of_the_newer_console_are_kept_or_suggested():
    path = write("results.csv", ",".join(f'"{name}"' for name in EVERY_TYPE) + f"\n{CELLS}")
    [item], stderr = imported(path)
    assert item == {**EVERY_TYPE, "sku": {"S": "7"}, "n": {"S": "-1.5"}, "ok": {"S": "true"}} | {
        "tags": {"S": '{ "a, b" } '},
        "sizes": {"S": "{ 3 }"},
    }
    types = stderr.split()[-1]
    assert types == "n=N,ok=BOOL,tags=SS,sizes=NS"
    assert imported(path, "--types", types, "--replace") == ([{**EVERY_TYPE, "sku": {"S": "7"}}], "")


@pytest.mark.slow
@pytest.mark.parametrize("binary", [False, True])
@pytest.mark.ion
def test_ion_has_every_type_and_incremental_records(binary):
    from amazon.ion import simpleion

    digits = "1234567890123456789012345678901234567.8"
    text = f"""[{{Item:{{sku:8.}}}}] {{Record:{{Keys:{{sku:8.}},Metadata:{{WriteTimestampMicros:1.}}}}}}
    {{Record:{{Keys:{{sku:7.}},NewImage:{{sku:7,n:-15d-1,ok:true,tags:$dynamodb_SS::["a, b"],sizes:$dynamodb_NS::[3.],
    box:{{w:2e0}},log:[x],no:null,raw:{{{{aGk=}}}},long:{digits}}}}}}}"""
    values = simpleion.loads(text, single_value=False)
    path = write("f.ion", simpleion.dumps(values, binary=True, sequence_as_stream=True) if binary else text)
    more = {"no": {"NULL": True}, "raw": {"B": "aGk="}, "long": {"N": digits}}
    assert imported(path) == ([{**EVERY_TYPE, **more}], "")


@pytest.mark.slow
@pytest.mark.parametrize("key", ["sku,origin", "origin", "sku:N"])
def test_create_with_another_key_than_the_tables_is_refused(key):
    output_of("table", "create", "goods", "sku")
    message = error_of("import", "goods", write("f.csv", CSV), "--create", key, status=1)
    assert f"table goods exists with the key sku:S, not {key}" in message
    assert stored() == []


def test_numbers_that_are_written_differently_are_the_same_key():
    ended = run_in_process("import", "goods", write("f.csv", "sku\n10\n1e1\n10.0\n1\n"), "--create", "sku:N")
    assert json.loads(ended.stdout) == {"table": "goods", "items": 4, "replaced": 2}


def test_transact_reads_the_files_of_aws_and_of_windows():
    output_of("table", "create", "goods", "sku")
    actions = [{"Put": {"TableName": "goods", "Item": TEA}}]
    output_of("item", "transact", write("a.json", ("\n" + pretty(actions)).encode("utf-8-sig")))
    whole = {"TransactItems": [{"Put": {"TableName": "goods", "Item": MATE}}]}
    output_of("item", "transact", write("b.json", pretty(whole)))
    assert stored() == BOTH


# Export.

RISKY = ["=2*3", "+A1", "-B2", "@x", "\t=1", " =1", "'=1", "''@x", "'plain", "-4.5"]


@pytest.mark.slow
def test_formulas_are_escaped_unless_the_export_is_raw_and_come_back():
    lines = [json.dumps({"sku": str(number), "=c": cell, " pad ": " x"}) for number, cell in enumerate(RISKY)]
    items, _ = imported(write("f.jsonl", "\n".join(lines)), "--plain")
    [summary] = map(json.loads, output_of("export", "goods", "raw.CSV", "--raw"))
    assert [row.split(",")[2] for row in sorted(Path("raw.CSV").read_text().splitlines()[1:])] == RISKY
    assert summary["types"] == {"=c": "S"}
    output_of("import", "raw", "raw.CSV", "--create", "sku", "--types", "=c=S")
    output_of("export", "goods", "safe.csv")
    header, *rows = Path("safe.csv").read_text().splitlines()
    assert header == '"sku (S)"," pad  (S)","\'=c (S)"'
    assert [row.split(",")[2] for row in sorted(rows)] == [
        cell if cell == "'plain" else f"'{cell}" for cell in RISKY
    ]
    output_of("import", "safe", "safe.csv", "--create", "sku")
    assert stored("raw") == stored("safe") == items


class Terminal(io.BytesIO):
    def isatty(self):
        return True


@pytest.mark.slow
@pytest.mark.parametrize(
    "command",
    [("export", "goods", "-", "--format", "csv"), ("export", "goods", "-"), ("scan", "goods", "--json")],
)
def test_files_on_a_terminal_escape_control_characters(command, monkeypatch):
    imported(write("f.csv", "sku\n\x1b[2J\x9b2J\n"))
    screen = Terminal()
    monkeypatch.setattr(sys, "stdout", io.TextIOWrapper(screen, "utf-8", write_through=True))
    assert run(list(command)) == 0
    shown = screen.getvalue().decode()
    assert shown.count("2J") == 2
    assert not {"\x1b", "\x9b"} & set(shown)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("path", "options", "begins"),
    [
        ("f.ion", [], b"$ion_1_0 {Item:"),
        ("f.ion.zst", [], b"\x28\xb5\x2f\xfd"),
        ("folder", ["--format", "ion"], b"\x1f\x8b"),
    ],
)
@pytest.mark.ion
def test_an_export_in_ion_is_imported_again(path, options, begins):
    output_of("import", "source", write("in.ion", ION), "--create", "sku")
    output_of("export", "source", path, *options)
    [written] = Path(path).glob("AWSDynamoDB/*/data/*.ion.gz") if options else [Path(path)]
    assert written.read_bytes().startswith(begins)
    assert imported(path) == (BOTH, "")


def test_a_stream_event_is_called_one():
    record = {"eventName": "INSERT", "dynamodb": {"Keys": {"sku": TEA["sku"]}, "NewImage": TEA}}
    assert "this is a stream record" in refusal(write("event.json", pretty({"Records": [record]})))


def test_objects_beside_the_items_of_a_page_are_named():
    page = {"Items": [TEA], "LastEvaluatedKey": TEA, "Next": {"sku": TEA["sku"]}, "Filter": plain(MATE)}
    items, warnings = imported(write("page.json", pretty(page)))
    assert items == [TEA]
    assert warnings.endswith("page.json:1: only arrays of objects are read as items; skipped Next, Filter\n")


@pytest.mark.slow
@pytest.mark.parametrize("export", ["", "0123-ab/", "AWSDynamoDB/0123-ab/"])
def test_files_of_items_beside_an_export_are_named(export):
    write(f"bucket/{export}manifest-files.json", json.dumps({"itemCount": 1, "dataFileS3Key": "a.json"}))
    write(f"bucket/{export}manifest-summary.json", "{}")
    write(f"bucket/{export}data/a.json", json.dumps({"Item": TEA}))
    write("bucket/more.json", json.dumps(MATE))
    items, warnings = imported("bucket")
    assert items == [TEA]
    assert warnings.endswith("bucket: read the export in it, and skipped more.json\n")
