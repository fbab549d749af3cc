"""`trinamo import` accounts for its input: each row is in the table, or a warning or an error names it."""

import json

import pytest

from cli.calls import run_in_process
from dynamodb.support import clients
from formats.data_files import Writer, check_rows, table_of, write_all

FORMATS = ("csv", "csv", "csv", "lines", "ion", "array", "plain", "scan", "batch", "model")


def files_of(writer):
    """Return the files of a case, the path to import, and the options."""
    kind, prefix = writer.random.choice(FORMATS), writer.random.choice(("", "nightly/books/"))
    options = ["--plain"] * (kind == "plain")
    match writer.random.choice(("file", "file", "folder", "export", "dump")):
        case "file":
            file = writer.file(kind)
            return [file], file.name, options
        case "folder":
            files = [writer.file(kind) for _ in range(writer.random.randint(1, 3))]
            others = [] if options else writer.strays("")
            return [*files, *others, *writer.strays(f"more{writer.number():03}/")], ".", options
        case "export":
            return writer.export(prefix), ".", []
    return writer.dump(writer.random.choice(("", "books/"))), ".", []


def check(seed, directory, db):
    """Import the files of a seed into a new table. Return whether they were accepted."""
    writer = Writer(seed)
    files, path, options = files_of(writer)
    write_all(directory, files)
    db.create_table(**writer.request("books"))
    try:
        ended = run_in_process("import", "books", str(directory / path), *options)
        table = table_of(db.scan(TableName="books")["Items"])
    finally:
        db.delete_table(TableName="books")
    notes = ended.stderr.splitlines()
    if ended.status != 0:
        assert any(file.flaws and file.name in notes[-1] for file in files), notes
        assert not table, notes
        return False
    result = json.loads(ended.stdout)
    assert result["items"] == len(table)
    check_rows(files, table, notes, 0, skips="skipped .*NAME")
    return True


@pytest.mark.slow
@pytest.mark.parametrize("seeds", [range(30), pytest.param(range(30, 250), marks=pytest.mark.soak)], ids=str)
def test_each_row_is_in_the_table_or_named(seeds, cluster, tmp_path):
    db, outcomes = clients.connect(cluster.url), set()
    for seed in seeds:
        print("seed", seed)
        outcomes.add(check(seed, tmp_path / str(seed), db))
    assert outcomes == {True, False}
