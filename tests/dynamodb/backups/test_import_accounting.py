"""ImportTable accounts for its input: each row is in the table, or it is counted as an error and logged with its object."""

import pytest
from structlog.testing import capture_logs

from dynamodb.support.jobs import with_bucket
from formats.data_files import COMPRESSIONS, Writer, is_in, key_of, table_of

FORMATS = {"csv": "CSV", "lines": "DYNAMODB_JSON", "ion": "ION"}
REMAINDER = "Remainder of the file will not be processed."


async def check(seed, jobs):
    """Import the objects of a seed into a new table. Return the status."""
    writer = Writer(seed)
    kind = writer.random.choice(("csv", *FORMATS))
    compression = writer.random.choice(list(COMPRESSIONS))
    count = writer.random.randint(1, 3)
    files = [writer.file(kind, f"{seed}/", compression, bom_is_flaw=kind != "csv") for _ in range(count)]
    jobs.objects |= {file.name: file.content for file in files}
    options = {"InputFormatOptions": {"Csv": {"Delimiter": writer.delimiter}}} if kind == "csv" else {}
    with capture_logs() as logs:
        done = await jobs.import_(
            prefix=f"{seed}/",
            table=writer.request("books"),
            InputFormat=FORMATS[kind],
            InputCompressionType=compression,
            **options,
        )
    table = table_of((await jobs.ask("Scan", {"TableName": "books"}))["Items"])
    await jobs.ask("DeleteTable", {"TableName": "books"})
    errors = [each for each in logs if each["event"] == "item not imported"]
    imported = []
    for file in files:
        reasons = {each["itemIndex"]: each["reason"] for each in errors if each["key"] == file.name}
        assert file.flaws or not reasons, reasons
        end = next((at for at, reason in reasons.items() if reason.endswith(REMAINDER)), None)
        imported += [row.item for at, row in enumerate(file.rows[:end]) if at not in reasons]
    assert None not in imported, "an invalid row has no error"
    last = {key_of(item): item for item in imported}
    assert [item for item in last.values() if not is_in(item, table)] == []
    assert len(table) == len(last), "the table has an item that no object has"
    counts = [done[name] for name in ("ImportedItemCount", "ErrorCount", "ProcessedItemCount")]
    assert counts == [len(imported), len(errors), len(imported) + len(errors)]
    assert done["ImportStatus"] == ("FAILED" if errors else "COMPLETED")
    return done["ImportStatus"]


@pytest.mark.slow
@pytest.mark.parametrize("seeds", [range(25), pytest.param(range(25, 200), marks=pytest.mark.soak)], ids=str)
async def test_each_row_is_in_the_table_or_a_logged_error(seeds, autojump_clock):
    outcomes = set()
    async with with_bucket() as jobs:
        for seed in seeds:
            print("seed", seed)
            outcomes.add(await check(seed, jobs))
    assert outcomes == {"COMPLETED", "FAILED"}
