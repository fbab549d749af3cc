"""A program that multiplies the temperature of each reading once, and prints their number and its peak memory as JSON.

    python backfill_worker.py boto3|trinamo|expression|python|node URL TABLE MARK

Each way makes conditional updates that set the new attribute MARK, and imports only its own client. The last three are
`trinamo backfill`, whose expression can only add.
"""

import importlib
import io
import json
import re
import sys
from collections.abc import Mapping
from contextlib import redirect_stdout
from decimal import Decimal
from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any, Final

THREADS: Final = 16
_FUNCTIONS: Final = {
    "python": (
        "change.py",
        'def backfill(item): return {"temperature": item["temperature"] * 100, "MARK": True}',
    ),
    "node": (
        "change.mjs",
        "export const backfill = (item) => ({ temperature: Math.round(item.temperature * 100), MARK: true });",
    ),
}


def with_trinamo(url: str, table: str, mark: str) -> int:
    import asyncio

    from trinamo.client import Attr, Set, connect

    def multiply(item: Mapping[str, Any]) -> list[Set]:
        return [Set("temperature", item["temperature"] * 100), Set(mark, True)]

    async def run() -> int:
        async with connect(url) as db:
            return (await db.table(table).backfill(multiply, filter=Attr(mark).missing())).changed

    return asyncio.run(run())


def with_command(way: str, url: str, table: str, mark: str) -> int:
    from trinamo.cli.main import run

    with TemporaryDirectory() as folder, redirect_stdout(io.StringIO()) as output:
        changes = [f"SET temperature = temperature + 1, {mark} = true"]
        if way in _FUNCTIONS:
            name, code = _FUNCTIONS[way]
            Path(folder, name).write_text(code.replace("MARK", mark), encoding="utf-8")
            changes = ["--function", str(Path(folder, name))]
        run(
            [
                "backfill",
                table,
                *changes,
                "--filter",
                f"attribute_not_exists({mark})",
                "--endpoint",
                url,
                "--json",
            ]
        )
    return int(json.loads(output.getvalue().splitlines()[-1])["changed"])


def with_boto3(url: str, table: str, mark: str) -> int:
    """The low-level client, which is boto3's fastest. Nothing else writes, so this loop handles no conflict."""
    from concurrent.futures import ThreadPoolExecutor

    config = importlib.import_module("botocore.config").Config(max_pool_connections=THREADS)
    db = importlib.import_module("boto3").client("dynamodb", endpoint_url=url, config=config)

    def multiply(item: dict[str, Any]) -> None:
        old = item["temperature"]
        db.update_item(
            TableName=table,
            Key={"sensor": item["sensor"], "slot": item["slot"]},
            UpdateExpression=f"SET temperature = :new, {mark} = :true",
            ConditionExpression=f"sensor = :sensor AND temperature = :old AND attribute_not_exists({mark})",
            ExpressionAttributeValues={
                ":sensor": item["sensor"],
                ":old": old,
                ":new": {"N": str(Decimal(old["N"]) * 100)},
                ":true": {"BOOL": True},
            },
        )

    pages = db.get_paginator("scan").paginate(
        TableName=table, ConsistentRead=True, FilterExpression=f"attribute_not_exists({mark})"
    )
    with ThreadPoolExecutor(THREADS) as threads:
        return sum(len(list(threads.map(multiply, page["Items"]))) for page in pages)


def main(way: str, *arguments: str) -> None:
    items = {"trinamo": with_trinamo, "boto3": with_boto3}.get(way, partial(with_command, way))(*arguments)
    # getrusage would include the peak of the parent.
    [kilobytes] = re.findall(r"VmHWM:\s*(\d+)", Path("/proc/self/status").read_text(encoding="utf-8"))
    sys.stdout.write(json.dumps({"items": items, "peak_memory_bytes": int(kilobytes) * 1024}))


if __name__ == "__main__":
    main(*sys.argv[1:])
