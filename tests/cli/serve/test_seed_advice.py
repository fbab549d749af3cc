"""The notes about seeds and imports can be followed, and a wrong seed is named by its own file and line."""

import csv
import gzip
import json
import re
import subprocess
import sys
from pathlib import Path

import click
import pytest
import trio
from hypothesis import HealthCheck, example, given, settings
from hypothesis import strategies as st

from cli.calls import run_in_process
from dynamodb.support.backing_up import database
from trinamo.cli.serve.dev import dev, read_dev_server
from trinamo.item_files.values import to_plain_json
from trinamo.server.launch.preparation import prepare

KEYS = {"pets": "pet", "visits": "visit"}
TABLES = [
    {
        "TableName": name,
        "BillingMode": "PAY_PER_REQUEST",
        "KeySchema": [{"AttributeName": key, "KeyType": "HASH"}],
        "AttributeDefinitions": [{"AttributeName": key, "AttributeType": "S"}],
    }
    for name, key in KEYS.items()
]
SEEDS = ("--init", "pets.csv", "--init", "visits.csv")


@pytest.fixture(autouse=True)
def _project(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    for name in "AWS_REGION", "AWS_DEFAULT_REGION":
        monkeypatch.delenv(name, raising=False)
    Path("tables.json").write_text(json.dumps({"tables": TABLES}))


def tables_of(*flags):
    with dev.make_context(
        "dev", ["--init", "tables.json", *flags], help_option_names=["-h", "--help"]
    ) as context:
        context.params.pop("local", None)
        return read_dev_server(**context.params).tables


def items_of(*flags):
    return {table.name: table.items for table in tables_of(*flags)}


def write_columns(path, columns):
    with open(path, "w", encoding="utf-8", newline="") as file:
        csv.writer(file, quoting=csv.QUOTE_ALL).writerows([columns, *zip(*columns.values(), strict=True)])


def pasted(notes):
    """Return the arguments that the system's shell makes of all suggested flags."""
    flags = " ".join(re.findall(r"add (--.*)", notes))
    program = f'"{sys.executable}" -S -c "import json, sys; print(json.dumps(sys.argv[1:]))"'
    return json.loads(
        subprocess.run(f"{program} {flags}", shell=True, capture_output=True, check=True).stdout
    )


CELLS = {
    ("7", "-1.5"): "N",
    ("true", "FALSE"): "BOOL",
    ("[]", "[]"): "L",
    ("{}", '{"a": {"S": "b"}}'): "M",
    ("{1, 2}", "{3}"): "NS",
    ("7", "007"): "S",
    ("7", "[]"): "S",
    ("7", "1" * 39): "S",
    ('{"a", "a"}', '{"b"}'): "S",
    ('[{"S": ', "[]"): "S",
}
# If a shell ran one of these, it would only create a file in the test's folder.
ODD = ["$(touch ran)", "`touch ran`", "a;touch ran;", "it's", 'a "b"', "%OS%", "Net, EUR", "a=N,b", "-port"]
ODD += [" age ", "age", "two\nlines", "no\xa0break", "\x1b[1m", "größe", "a\\n", "*", "!!", "pet", "pets.x"]
COLUMNS = st.dictionaries(st.sampled_from(ODD), st.sampled_from(list(CELLS)), max_size=12)


@pytest.mark.slow
@settings(max_examples=25, deadline=None, suppress_health_check=[HealthCheck.function_scoped_fixture])
@given(pets=COLUMNS, visits=COLUMNS)
@example(pets=dict.fromkeys(ODD, ("7", "-1.5")), visits={})
@example(pets=dict.fromkeys(ODD, ("[]", "[]")), visits=dict.fromkeys(ODD, ("7", "-1.5")))
def test_pasting_all_suggested_flags_gives_each_column_its_type(capsys, pets, visits):
    files = {"pets": pets, "visits": visits}
    for table, columns in files.items():
        write_columns(f"{table}.csv", columns | {KEYS[table]: ("1", "2")})

    def types_with(*flags):
        return {
            (table, name, *value)
            for table, items in items_of(*SEEDS, *flags).items()
            for item in items
            for name, value in item.items()
        }

    capsys.readouterr()
    assert {code for _, _, code in types_with()} <= {"S", "L", "M"}
    assert types_with(*pasted(capsys.readouterr().err)) == {
        (table, name, "S" if name == KEYS[table] else CELLS[columns[name]])
        for table, columns in files.items()
        for name in (*columns, KEYS[table])
    }
    assert capsys.readouterr().err == ""
    assert not Path("ran").exists()


def test_a_late_cell_of_another_type_withdraws_the_suggestion(capsys):
    Path("pets.csv").write_text("pet,age,legs\n" + "".join(f"{n},1,4\n" for n in range(1100)) + "x,old,4\n")
    items_of("--init", "pets.csv")
    assert pasted(capsys.readouterr().err) == ["--types", "legs=N"]


def test_a_column_with_a_dot_wins_over_a_table_and_the_last_type_wins(capsys):
    Path("pets.csv").write_text("pet,age,legs\n1,2,4\n")
    Path("visits.csv").write_text("visit,pets.age,age\n1,3,old\n")
    items = items_of(*SEEDS, "--types", "pets.age=BOOL,pets.legs=N,pet=N", "--types", "pets.age=N,legs=S")
    assert items["pets"] == [{"pet": {"S": "1"}, "age": {"S": "2"}, "legs": {"N": "4"}}]
    assert items["visits"][0]["pets.age"] == {"N": "3"}
    notes = capsys.readouterr().err
    assert "pet is a key" in notes
    assert "other files differ in age" in notes
    assert pasted(notes) == []


def test_the_suggestion_for_a_directory_fits_all_its_files(cluster):
    Path("parts").mkdir()
    write_columns("parts/a.csv", {"id": "a", "Net, $": "1", "zip": "1", "only": "1"})
    write_columns("parts/b.csv", {"id": "b", "Net, $": "2", "zip": "x"})
    notes = run_in_process("import", "parts", "parts", "--create", "id").stderr
    assert "other files differ in zip, so" in notes
    assert run_in_process("import", "parts", "parts", *pasted(notes)).status == 0
    assert '"only": 1' in run_in_process("scan", "parts", "--json").stdout
    assert '"Net, $": 2' in run_in_process("scan", "parts", "--json").stdout


def test_a_flag_that_dev_lacks_is_named_with_its_command():
    Path("pets.csv").write_bytes("pet,name\n1,'=Zoë\n".encode("cp1252"))
    with pytest.raises(click.UsageError, match="`trinamo import --encoding`"):
        items_of("--init", "pets.csv")
    Path("pets.csv").write_text("pet,name\n1,'=Zoe\n")
    with pytest.raises(click.UsageError, match="`trinamo import --escape-formulas`"):
        items_of("--init", "pets.csv")
    assert items_of("--init", "pets.csv", "--types", "name=S")["pets"][0]["name"] == {"S": "'=Zoe"}


def test_the_ttl_column_of_a_seed_is_a_number():
    setting = {"TimeToLiveSpecification": {"AttributeName": "until", "Enabled": True}}
    Path("tables.json").write_text(json.dumps(TABLES[0] | setting))
    Path("pets.csv").write_text("pet,until\nrex,4000000000\n")
    assert items_of("--init", "pets.csv")["pets"][0]["until"] == {"N": "4000000000"}


@pytest.mark.parametrize("form", ["ITEM", "[ITEM]", '{"Item": ITEM}', '{"Items": [ITEM]}'])
def test_a_json_file_seeds_the_named_table(form):
    item = {"pet": {"S": "rex"}, "photo": {"B": "AQI="}, "age": {"N": "2.50"}}
    Path("dump.json").write_text(form.replace("ITEM", json.dumps(item)))
    assert items_of("--init", "pets=dump.json", "--types", "age=S")["pets"] == [item]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "text"),
    [
        ("pets.csv", 'pet,ages\nrex,"{1.5}"\n'),
        ("pets.json", '{"pet": {"S": "rex"}, "ages": {"NS": [1.5]}}'),
    ],
    ids=["csv", "json"],
)
async def test_a_seed_with_unquoted_numbers_is_stored(autojump_clock, name, text):
    await trio.Path(name).write_text(text)
    tables = tables_of("--init", f"pets={name}", "--types", "ages=NS")
    async with database() as db:
        await prepare(db.cluster, tables, "http://127.0.0.1:1")
        assert (await db.Scan(TableName="pets"))["Items"] == [{"pet": {"S": "rex"}, "ages": {"NS": ["1.5"]}}]


@pytest.mark.parametrize("name", ["items", "tables"])
def test_a_batch_seeds_a_table_that_is_named_like_a_member_of_our_format(name):
    item = {"pet": {"S": "rex"}}
    Path("tables.json").write_text(json.dumps(TABLES[0] | {"TableName": name}))
    Path("batch.json").write_text(json.dumps({name: [{"PutRequest": {"Item": item}}]}))
    assert items_of("--init", "batch.json") == {name: [item]}


LARGE = f"pet,story\n1,short\n2,{'x' * 410_000}\n"
WRONG = {
    "large.csv": (LARGE, "large.csv:3: this item is larger than DynamoDB's limit of 400 KB"),
    "colons.csv": ("pet:age\n1:2\n", "`trinamo import --delimiter`"),
    "half.json": ('[{"pet": "rex", "age": {"N": "2"}}]', "half.json:1.* ambiguous: its key pet .*age"),
    "typed.jsonl": ('{"pet": {"S": "a"}}\n{"pet": "b"}', "typed.jsonl:2: pet is not DynamoDB JSON"),
    "mixed.jsonl": ('{"pet": "a"}\n{"pet": {"S": "b"}}', "mixed.jsonl:2: .* cannot mix"),
    "keyless.json": ('[{"name": "rex"}]', "keyless.json:1, item 1: the item lacks the key pet; it has name$"),
    "buffer.jsonl": (
        '{"pet": {"S": "rex"}, "photo": {"B": {"type": "Buffer", "data": [7]}}}',
        "buffer.jsonl:1: the attribute photo .* base64",
    ),
    "dyno.jsonl": (
        json.dumps(TABLES[0]) + '\n{"pet": {"S": "rex"}}',
        "dyno.jsonl:1: .* if items follow, remove it",
    ),
    "number.json": ('[{"pet": 1}]', "the key pet is of type N"),
    "gone.jsonl": ('{"Keys": {"pet": {"S": "rex"}}}', "gone.jsonl:1: a seed cannot delete an item"),
    "set.jsonl": ('{"pet": {"S": "rex"}, "toys": {"SS": ["a", "a"]}}', "set.jsonl:1: .* duplicates"),
}


@pytest.mark.slow
@pytest.mark.parametrize("name", WRONG)
def test_a_wrong_seed_is_named_with_its_remedy(name):
    text, error = WRONG[name]
    Path(name).write_text(text)
    with pytest.raises(click.UsageError, match=error):
        items_of("--init", f"pets={name}")


def test_a_buffer_of_node_is_binary_and_an_exported_map_stays_a_map():
    buffer = {"type": "Buffer", "data": [0, 255]}
    as_map = {"M": {"type": {"S": "Buffer"}, "data": {"L": [{"N": "0"}, {"N": "255"}]}}}
    exported = {"pet": {"S": "tom"}, "photo": as_map}
    lines = json.dumps({"pet": "rex", "photo": buffer, "album": [buffer]}), to_plain_json(exported)
    Path("pets.jsonl").write_text("\n".join(lines))
    rex = {"pet": {"S": "rex"}, "photo": {"B": "AP8="}, "album": {"L": [as_map]}}
    assert items_of("--init", "pets=pets.jsonl")["pets"] == [rex, exported]


def test_a_large_row_that_a_later_one_replaces_stops_nothing():
    Path("pets.csv").write_text(LARGE)
    Path("later.csv").write_text("pet,story\n2,short\n")
    assert len(items_of("--init", "pets.csv", "--init", "pets=later.csv")["pets"]) == 2


@pytest.mark.slow
def test_the_size_limit_counts_the_bytes_after_decompression():
    Path("pets.csv.gz").write_bytes(gzip.compress(b"x" * (1 << 20)) * 257)
    with pytest.raises(click.UsageError, match="gz: this file is larger than 256 MiB; `trinamo import`"):
        items_of("--init", "pets.csv.gz")


def test_the_flags_for_samconfig_give_the_table_that_the_note_names(capsys):
    table = {
        "Type": "AWS::Serverless::SimpleTable",
        "Properties": {"TableName": {"Fn::Sub": "${AWS::StackName}-vets"}},
    }
    Path("stack.json").write_text(json.dumps({"Resources": {"Vets": table}}))
    Path("samconfig.toml").write_text('[default.global.parameters]\nstack_name = "clinic"\n')
    assert "stack-vets" in items_of("--init", "stack.json")
    notes = capsys.readouterr().err
    assert "it would give table clinic-vets" in notes
    assert "clinic-vets" in items_of("--init", "stack.json", *pasted(notes))
