"""`--init` accounts for its items: each is in the table, or a note or an error names it or its file."""

import json
import re

import pytest

from cluster.clusters import running
from formats.data_files import File, Writer, check_rows, table_of, write_all
from templates.declaring import KEYED, Project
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
    replaced = re.search(r"later items replace (\d+)", "\n".join(initial.notes))
    check_rows(
        files,
        table,
        initial.notes,
        int(replaced[1]) if replaced else 0,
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


def test_a_delete_beside_a_put_is_an_error(tmp_path):
    item = {"isbn": {"S": "1"}}
    write = {"PutRequest": {"Item": item}, "DeleteRequest": {"Key": {"isbn": {"S": "2"}}}}
    files = {"table.json": {"TableName": "books", **KEYED}, "writes.json": {"books": [write]}}
    with pytest.raises(ValueError, match=r"writes\.json:\d+: .*remove the DeleteRequest"):
        Project(tmp_path, files).read(".")
