"""How many stream records a second pass through a handler's process, for a small and a ten times larger backlog.

The handler's first call waits until the table is filled. So neither the writes nor the start of the process are measured.
"""

import json
import shutil
import statistics
import tempfile
import time
from pathlib import Path
from typing import Final

import attrs
from rich.console import Console

from trinamo.selfcheck.bench.harness import systems
from trinamo.selfcheck.bench.harness.calls import POLL_SECONDS, calling, put_all
from trinamo.selfcheck.bench.harness.rounds import Progress
from trinamo.selfcheck.bench.harness.systems import BenchmarkFailed
from trinamo.selfcheck.bench.report import plain_table

GROWTH: Final = 10
SECONDS_MAX: Final = 600.0

_HANDLERS: Final = {
    "Python": (
        "app.py",
        """import os, time

def handler(event, context):
    while not os.path.exists("filled"):
        time.sleep(0.005)
""",
    ),
    "Node.js": (
        "app.mjs",
        """import { existsSync } from "node:fs";
import { setTimeout } from "node:timers/promises";

export async function handler() {
  while (!existsSync("filled")) await setTimeout(5);
}
""",
    ),
}
_TEMPLATE: Final = """Transform: AWS::Serverless-2016-10-31
Resources:
  Orders:
    Type: AWS::DynamoDB::Table
    Properties:
      TableName: orders
      BillingMode: PAY_PER_REQUEST
      AttributeDefinitions: [{AttributeName: id, AttributeType: S}]
      KeySchema: [{AttributeName: id, KeyType: HASH}]
      StreamSpecification: {StreamViewType: NEW_AND_OLD_IMAGES}
  Reader:
    Type: AWS::Serverless::Function
    Properties:
      Handler: app.handler
      Timeout: 900
      Events:
        Changes:
          Type: DynamoDB
          Properties: {Stream: !GetAtt Orders.StreamArn, StartingPosition: TRIM_HORIZON, BatchSize: 100}
"""


@attrs.frozen
class Handled:
    """The median seconds that a handler takes for `records`, and for ten times as many."""

    handler: str
    records: int
    small_s: float
    large_s: float


def measure(records: int, rounds: int, progress: Progress) -> list[Handled]:
    """Node.js is left out if it is not installed. Raises `BenchmarkFailed`."""
    found = []
    for language in _HANDLERS if shutil.which("node") else ["Python"]:
        progress(language)
        taken = [(_take(language, records), _take(language, GROWTH * records)) for _ in range(rounds)]
        small_s, large_s = map(statistics.median, zip(*taken, strict=True))
        found.append(Handled(language, records, small_s, large_s))
    return found


def _take(language: str, records: int) -> float:
    with tempfile.TemporaryDirectory() as name:
        folder, (file, source) = Path(name), _HANDLERS[language]
        (folder / file).write_text(source, encoding="utf-8")
        (folder / "template.yaml").write_text(_TEMPLATE, encoding="utf-8")
        flags = "--init", str(folder / "template.yaml"), "--function", "Reader", "--region", "us-east-1"
        with systems.trinamo(*flags) as system, calling(system) as call:
            items = ({"id": {"S": f"order-{number}"}, "note": {"S": "x" * 200}} for number in range(records))
            put_all(call, ({"TableName": "orders", "Item": item} for item in items))
            (folder / "filled").touch()
            began = time.monotonic()
            while (trigger := call.view("triggers")["triggers"][0])["records"] < records:
                if trigger["failures"] or time.monotonic() > began + SECONDS_MAX:
                    reason = trigger["last_error"] or f"it is not done after {SECONDS_MAX:.0f} s"
                    raise BenchmarkFailed(f"the {language} handler has failed: {reason}")
                time.sleep(POLL_SECONDS)
            return time.monotonic() - began


def as_json(found: list[Handled]) -> str:
    return json.dumps([attrs.asdict(each) for each in found], indent=2)


def show(found: list[Handled], console: Console) -> None:
    records = found[0].records
    table = plain_table("Records a second, in batches of 100")
    table.add_column("handler")
    for name in (f"{records:,} records", f"{GROWTH * records:,} records", "ratio of the times"):
        table.add_column(name, justify="right")
    for each in found:
        rates = f"{records / each.small_s:,.0f}", f"{GROWTH * records / each.large_s:,.0f}"
        table.add_row(each.handler, *rates, f"{each.large_s / each.small_s:.1f}")
    console.print(table)
