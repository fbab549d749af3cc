"""`--init` accounts for its items: each is in the table, or a note or an error names it or its file."""

import json
import re

import pytest

from cluster.clusters import running
from formats.data_files import File, Writer, check_rows, table_of, write_all
from templates.declaring import KEYED, Project
from trinamo.cli.serve.initial import read_init
from trinamo.item_files.seeds import Seed
from trinamo.server.init.loader import InitialLoader
from trinamo.templates import Given
from trinamo.templates.initial_data import read_initial


def listed(writer, file):
    """Return the lines of `{"items": …}`, which may name the table twice."""
    parts = [json.dumps(writer.items(file))]
    if writer.flaw(file, "repeated table"):
        for row in file.rows:
            row.word = "books"
        parts.append(json.dumps(writer.items(file)))
    return ['{"items": {', *",\0".join(f'"books": {part}' for part in parts).split("\0"), "}}"]


def files_of(writer):
    if writer.chance():
        return writer.dump(writer.random.choice(("", "books/")))
    if writer.chance():
        files = [writer.file("model", compression="NONE")]
    else:
        files = [File("a-table.json", json.dumps(writer.request("books")).encode())]
    for _ in range(writer.random.randint(1, 2)):
        file = writer.new_file(".json")
        lines = listed(writer, file) if writer.chance(0.5) else writer.batch(file, others=False)
        files.append(writer.save(file, lines))
    strays = writer.strays("", "", f"more{writer.number():03}/")
    return [*files, *strays]


async def check(seed, directory, cluster):
    """Load the directory of a seed. Return whether it was accepted."""
    files = files_of(Writer(seed))
    write_all(directory, files)
    message = None
    try:
        initial = read_initial([directory], Given({}))
        [line] = await InitialLoader(cluster.handle, cluster.clock, "us-east-1").load(initial.tables)
        table = table_of((await cluster.ask("Scan", {"TableName": "books"}))["Items"])
    except ValueError as error:
        message = str(error)
    await cluster.reset()
    if message is not None:
        if "attribute id)" in message:  # this error names the table and the number of the item
            assert any("no key" in file.flaws for file in files), message
        else:
            assert any(file.flaws and file.name in message for file in files), message
        return False
    assert f"with {len(table)} item" in line
    replaced = re.findall(r"overrides (\d+) earlier", "\n".join(initial.notes))
    check_rows(
        files,
        table,
        initial.notes,
        sum(map(int, replaced)),
        skips="NAME.*(left out:|this part is left out)",
    )
    return True


@pytest.mark.slow
@pytest.mark.parametrize("seeds", [range(25), pytest.param(range(25, 200), marks=pytest.mark.slow)], ids=str)
async def test_each_item_is_in_the_table_or_named(seeds, tmp_path, autojump_clock):
    outcomes = set()
    async with running(nodes=1) as cluster:
        for seed in seeds:
            print("seed", seed)
            outcomes.add(await check(seed, tmp_path / str(seed), cluster))
    assert outcomes == {True, False}


TABLE = {"TableName": "books", **KEYED}
MAPS, POEMS, OTHER = ({"isbn": {"S": isbn}, "title": {"S": title}} for isbn, title in ("1m", "1p", "2o"))


def lines_of(*items):
    return "[\n" + ",\n".join(map(json.dumps, items)) + "]"


def model(own, facet):
    key = '"KeyAttributes": {"PartitionKey": {"AttributeName": "isbn", "AttributeType": "S"}}'
    data = f'"TableData": {lines_of(*own)}, "TableFacets": [{{"TableData": {lines_of(*facet)}}}]'
    return f'{{"ModelName": "m", "DataModel": [{{"TableName": "books", {key}, {data}}}]}}'


def loaded(directory, files):
    """Return the items that `--init` reads from these files, in their order."""
    Project(directory, files)
    paths = [directory / name for name in files]
    init = [Seed("books", each) if each.suffix in (".csv", ".jsonl") else each for each in paths]
    return read_init(init, (), (), (), shared=False)[0].tables[0].items


@pytest.mark.parametrize(
    ("name", "text"),
    [
        ("b.csv", "isbn,title\n1,m\n2,o\n1,p\n"),
        ("b.jsonl", lines_of(MAPS, OTHER, POEMS)),
        ("b.json", f'{{"items": {{"books": {lines_of(MAPS, OTHER, POEMS)}}}}}'),
        (
            "b.json",
            f'{{"books": {lines_of(*({"PutRequest": {"Item": each}} for each in (MAPS, OTHER, POEMS)))}}}',
        ),
        ("model.json", model([MAPS], [POEMS])),
    ],
    ids=["csv", "json", "items", "batch", "facet"],
)
def test_different_rows_of_a_file_with_one_key_are_an_error(name, text, tmp_path):
    files = {name: text} if name == "model.json" else {"table.json": TABLE, name: text}
    with pytest.raises(ValueError, match=rf'{name}:[34]\b.* a different one at .*{name}:2\b.*\(isbn = "1"\)'):
        loaded(tmp_path, files)


def test_the_error_counts_all_repeated_keys(tmp_path):
    files = {"table.json": TABLE, "b.csv": "isbn,title\n1,a\n2,a\n3,a\n1,b\n2,b\n2,c\n3,a\n"}
    with pytest.raises(ValueError, match=r'\(isbn = "1"\).*; 2 keys have this problem'):
        loaded(tmp_path, files)


def test_equal_rows_pass_and_a_later_file_overrides_an_earlier_one(tmp_path, capsys):
    files = {"table.json": {"tables": [TABLE], "items": {"books": [MAPS, OTHER, MAPS]}}}
    assert loaded(tmp_path, files) == [MAPS, OTHER]
    assert capsys.readouterr().err == ""
    assert loaded(tmp_path, files | {"b.csv": "isbn,title\n1,p\n2,o\n1,p\n"}) == [POEMS, OTHER]
    assert capsys.readouterr().err.endswith("b.csv overrides 1 earlier items of table books\n")


@pytest.mark.parametrize("title", ["Maps", "\U0001f5fa"], ids=["ascii", "surrogate escapes"])
def test_a_file_of_items_that_repeats_a_name_is_an_error_unless_the_values_are_equal(title, tmp_path):
    def files(*items):
        members = (f'"books": {json.dumps([{"PutRequest": {"Item": each}}])}' for each in items)
        return {"table.json": TABLE, "b.json": "{" + ",\n".join(members) + "}"}

    first = MAPS | {"title": {"S": title}}
    assert loaded(tmp_path, files(first, first)) == [first]
    with pytest.raises(ValueError, match=r"b\.json.* books.*only one value can be loaded"):
        loaded(tmp_path, files(first, OTHER))


def test_a_seed_with_an_empty_index_key_is_named(tmp_path):
    index = {"IndexName": "by-title", "KeySchema": [{"AttributeName": "title", "KeyType": "HASH"}]}
    table = TABLE | {"GlobalSecondaryIndexes": [index | {"Projection": {"ProjectionType": "ALL"}}]}
    table["AttributeDefinitions"] = [{"AttributeName": name, "AttributeType": "S"} for name in MAPS]
    with pytest.raises(ValueError, match=r"b\.jsonl:1: the key title is empty"):
        loaded(tmp_path, {"table.json": table, "b.jsonl": '{"isbn": "1", "title": ""}'})


def test_a_delete_beside_a_put_is_an_error(tmp_path):
    item = {"isbn": {"S": "1"}}
    write = {"PutRequest": {"Item": item}, "DeleteRequest": {"Key": {"isbn": {"S": "2"}}}}
    files = {"table.json": {"TableName": "books", **KEYED}, "writes.json": {"books": [write]}}
    with pytest.raises(ValueError, match=r"writes\.json:\d+: .*remove the DeleteRequest"):
        Project(tmp_path, files).read(".")
