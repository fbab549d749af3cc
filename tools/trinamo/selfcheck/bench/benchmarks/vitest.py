"""How long a suite of Vitest takes with the npm package `trinamo`, and with vitest-dynamodb-lite.

Both run the same 150 tests with three tables, one of them with a GSI. Each test makes eight calls. A time is that of the
whole command, so it includes the start of the server. The systems take turns, after one run each to fill Vite's cache.
"""

import json
import os
import shutil
import statistics
import subprocess
import sysconfig
import tempfile
import time
from collections.abc import Sequence
from pathlib import Path
from typing import Any, Final

import attrs

from trinamo.selfcheck.bench.harness import systems
from trinamo.selfcheck.bench.harness.rounds import Progress
from trinamo.selfcheck.bench.harness.systems import TRINAMO, BenchmarkFailed

TESTS: Final = 150
PEER: Final = "vitest-dynamodb-lite"
SECONDS_MAX: Final = 900

_PACKAGES: Final = ("vitest@3", f"{PEER}@4", "@aws-sdk/lib-dynamodb@3")  # the peer needs Vitest 3
_SETUP_FILES: Final = {TRINAMO: ["trinamo/vitest"], PEER: ["./loopback.js", PEER]}
# The peer listens on all addresses otherwise.
_LOOPBACK: Final = """
import { Server } from "node:http";
const { listen } = Server.prototype;
Server.prototype.listen = function (port, done) { return listen.call(this, port, "127.0.0.1", done); };
"""
_SUITE: Final = """
import { DynamoDBClient } from "@aws-sdk/client-dynamodb";
import { DynamoDBDocument } from "@aws-sdk/lib-dynamodb";
import { afterAll, expect, test } from "vitest";

const port = process.env.MOCK_DYNAMODB_PORT;
const client = new DynamoDBClient(port ? { endpoint: `http://127.0.0.1:${port}`, region: "local" } : {});
const db = DynamoDBDocument.from(client);
const Key = { id: "1" };
afterAll(() => client.destroy());

test.each([...Array(TESTS).keys()])("order %i", async () => {
  await db.put({ TableName: "users", Item: Key });
  await db.put({ TableName: "stock", Item: { ...Key, qty: 1 }, ConditionExpression: "attribute_not_exists(id)" });
  await db.put({ TableName: "orders", Item: { ...Key, city: "Oslo" } });
  const found = await db.query({
    TableName: "orders",
    IndexName: "by_city",
    KeyConditionExpression: "city = :city",
    ExpressionAttributeValues: { ":city": "Oslo" },
  });
  expect(found.Count).toBe(1);
  await db.update({
    TableName: "stock",
    Key,
    UpdateExpression: "SET qty = qty + :one",
    ConditionExpression: "qty = :one",
    ExpressionAttributeValues: { ":one": 1 },
  });
  expect((await db.get({ TableName: "stock", Key, ConsistentRead: true })).Item.qty).toBe(2);
  await db.delete({ TableName: "users", Key });
  expect((await db.scan({ TableName: "users" })).Count).toBe(0);
});
"""


@attrs.frozen
class Row:
    """The median seconds of the suite, if its tests are spread over this many files."""

    files: int
    trinamo_s: float
    peer_s: float


def measure(package: Path, files: Sequence[int], cache: Path, rounds: int, progress: Progress) -> list[Row]:
    """`package` is the source of the npm package. Raises `BenchmarkFailed`."""
    progress(f"installing Vitest and {PEER}")
    folder = cache.resolve() / "vitest"
    _install(package.resolve(), folder)
    rows = []
    for count in files:
        _write_suite(folder, count)
        times: dict[str, list[float]] = {name: [] for name in _SETUP_FILES}
        for name in [*times] * (rounds + 1):
            progress(f"{name}, {count} files")
            begin = time.perf_counter()
            _run(["node", "node_modules/vitest/vitest.mjs", "run", f"--config={name}.config.js"], folder)
            times[name].append(time.perf_counter() - begin)
        rows.append(Row(count, *(statistics.median(each[1:]) for each in times.values())))
    return rows


def _install(package: Path, folder: Path) -> None:
    folder.mkdir(parents=True, exist_ok=True)
    manifest = {"private": True, "type": "module", "trinamo": {"init": "tables.json"}}
    (folder / "package.json").write_text(json.dumps(manifest), encoding="utf-8")
    with tempfile.TemporaryDirectory() as packed:
        _run(["npm", "pack", "--pack-destination", packed], package)
        shutil.rmtree(folder / "node_modules/trinamo", ignore_errors=True)  # npm would keep the same version
        flags = ("--no-save", "--no-fund", "--no-audit", "--ignore-scripts", "--prefer-offline")
        _run(["npm", "install", *flags, *_PACKAGES, *map(str, Path(packed).glob("*.tgz"))], folder)


def _write_suite(folder: Path, files: int) -> None:
    by_city = {"IndexName": "by_city", "KeySchema": _key("city"), "Projection": {"ProjectionType": "ALL"}}
    tables = [
        _table("users"),
        _table("stock"),
        _table("orders", "city") | {"GlobalSecondaryIndexes": [by_city]},
    ]
    (folder / "tables.json").write_text(json.dumps({"tables": tables}), encoding="utf-8")
    (folder / f"{PEER}-config.json").write_text(
        json.dumps({"tables": tables, "basePort": systems.free_port()}), encoding="utf-8"
    )
    (folder / "loopback.js").write_text(_LOOPBACK, encoding="utf-8")
    for name, setup in _SETUP_FILES.items():
        config = {"test": {"setupFiles": setup, "testTimeout": 60_000, "hookTimeout": 60_000}}
        (folder / f"{name}.config.js").write_text(f"export default {json.dumps(config)};", encoding="utf-8")
    for old in folder.glob("*.test.ts"):
        old.unlink()
    for number in range(files):
        count = len(range(number, TESTS, files))
        (folder / f"orders-{number}.test.ts").write_text(f"const TESTS = {count};{_SUITE}", encoding="utf-8")


def _key(name: str) -> list[dict[str, str]]:
    return [{"AttributeName": name, "KeyType": "HASH"}]


def _table(name: str, *indexed: str) -> dict[str, Any]:
    return {
        "TableName": name,
        "AttributeDefinitions": [{"AttributeName": each, "AttributeType": "S"} for each in ("id", *indexed)],
        "KeySchema": _key("id"),
        "BillingMode": "PAY_PER_REQUEST",
    }


def _run(command: Sequence[str], folder: Path) -> None:
    """Run a command with this Python's `trinamo` on the PATH, and without the user's settings for AWS."""
    variables = {
        name: value for name, value in os.environ.items() if not name.startswith(("AWS_", "TRINAMO_"))
    }
    variables["PATH"] = os.pathsep.join([sysconfig.get_path("scripts"), *os.get_exec_path()])
    variables["AWS_EC2_METADATA_DISABLED"] = "true"
    try:
        ended = subprocess.run(
            command,
            cwd=folder,
            env=variables,
            capture_output=True,
            encoding="utf-8",
            timeout=SECONDS_MAX,
            check=False,
        )
    except FileNotFoundError:
        raise BenchmarkFailed(f"this benchmark needs {command[0]}") from None
    except subprocess.TimeoutExpired:
        raise BenchmarkFailed(f"{' '.join(command)} did not end within {SECONDS_MAX} s") from None
    if ended.returncode:
        raise BenchmarkFailed(f"{' '.join(command)} failed: {(ended.stdout + ended.stderr)[-1000:]}")
