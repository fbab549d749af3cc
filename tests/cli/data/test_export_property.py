"""An export of random items, imported again without flags, gives the same items, or the export has refused."""

import csv
import io
from random import Random

import pytest

from cli.calls import run_in_process
from cli.test_every_setting import call
from fuzzers.items import comparable, read_by_command, value
from fuzzers.mutation import text
from server.runs import table
from trinamo.formats.errors import FileError
from trinamo.item_files.changes import ReadOptions
from trinamo.item_files.csv_export import write_csv
from trinamo.item_files.csv_files import Dialect

MISLEADING = (
    "=A1", "'=A1", "''@x", "-x", "+1", "'-3", "'", "7", "1.500", "4,50", "true", "null", "[]", "{}", '{"a"}', '[{"S":"x"}]',
    " x ", "id", "pk", "id (S)", "x (N)", "sep=;", "\ufeffx", "a\rb", "\t", ";", '"',
)  # fmt: skip


def items_of(random, key):
    def word():
        return random.choice(MISLEADING) if random.random() < 0.6 else text(random, 1)

    def like(model):
        while (each := value(random, 1)).keys() != model.keys():
            pass
        return {"S": word()} if "S" in each else each

    models = [{"S": ""} if random.random() < 0.6 else value(random, 1) for _ in range(random.randint(0, 3))]
    columns = {word(): model for model in models}
    return [
        {name: like(model) for name, model in columns.items() if random.random() < 0.8} | {key: {"S": each}}
        for each in sorted({word() for _ in range(random.randint(1, 3))})
    ]


@pytest.mark.parametrize("count", [150, pytest.param(3000, marks=pytest.mark.slow)])
def test_csv_gives_the_same_items_and_has_no_formula(count):
    written = 0
    for seed in range(count):
        items, file = items_of(Random(seed), "id"), io.BytesIO()
        delimiter = ",\t;"[seed % 3]
        try:
            write_csv(items, file, Dialect(delimiter), ReadOptions(key=("id",)))
        except FileError:
            continue
        written += 1
        assert comparable(read_by_command(file.getvalue(), "csv")) == comparable(items), seed
        for row in csv.reader(io.StringIO(file.getvalue().decode(), newline=""), delimiter=delimiter):
            assert not any(cell.startswith(("=", "@", "-x", "\t")) for cell in row), seed
    assert written > 0.8 * count


@pytest.mark.parametrize(
    "name",
    [
        "a.csv",
        *(pytest.param(each, marks=pytest.mark.slow) for each in ("a.tsv.gz", "a.jsonl", "a.json", "folder")),
        pytest.param("a.ion", marks=[pytest.mark.slow, pytest.mark.ion]),
    ],
)
def test_the_commands_give_the_same_items_in_each_format(cluster, tmp_path, name):
    def stored(name):
        found = comparable(call(cluster, "Scan", TableName=name, ConsistentRead=True)["Items"])
        return sorted(found, key=lambda item: item["pk"]["S"])

    exported = 0
    for seed in range(4):
        source, target, path = f"source{seed}", f"target{seed}", str(tmp_path / f"{seed}{name}")
        call(cluster, "CreateTable", **table(source))
        for item in items_of(Random(f"{name}{seed}"), "pk"):
            call(cluster, "PutItem", TableName=source, Item=item)
        if (ended := run_in_process("export", source, path)).status:
            assert "sv" in name
            assert "export to .jsonl" in ended.stderr
            continue
        exported += 1
        ended = run_in_process("import", target, path, "--create", "pk")
        assert (ended.status, ended.stderr) == (0, "")
        assert stored(target) == stored(source)
    assert exported > 1


def test_the_ttl_column_is_a_number_unless_it_was_exported_as_text(cluster, tmp_path):
    path = tmp_path / "a.csv"
    call(cluster, "CreateTable", **table("visits"))
    setting = {"AttributeName": "until", "Enabled": True}
    call(cluster, "UpdateTimeToLive", TableName="visits", TimeToLiveSpecification=setting)
    call(cluster, "PutItem", TableName="visits", Item={"pk": {"S": "a"}, "until": {"S": "May"}})
    assert run_in_process("export", "visits", str(path)).status == 0
    assert run_in_process("import", "visits", str(path)).status == 0
    path.write_text("pk,until\nb,4000000000\n")
    assert run_in_process("import", "visits", str(path)).stderr == ""
    found = call(cluster, "Scan", TableName="visits")["Items"]
    assert {item["pk"]["S"]: item["until"] for item in found} == {"a": {"S": "May"}, "b": {"N": "4000000000"}}
