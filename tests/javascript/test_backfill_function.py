"""`trinamo backfill --function` with a TypeScript file."""

import json
import subprocess
import threading
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import ClassVar

import pytest

from cli.calls import output_of, run_in_process
from cli.conftest import use_server
from cli.data.backfill_functions import FunctionTests
from dynamodb.support.server import command, serving, wait_until
from javascript.workspace import ROOT
from own_settings import neutral_environment
from project.test_readme import BLOCK
from recovery.test_backfill import ITEMS, WAIT_SECONDS_MAX, WRITERS, filled, keep_writing, stored
from toolchains import needs

pytestmark = [pytest.mark.slow, needs("node")]


@pytest.fixture
def cluster(server, monkeypatch):
    server.change("reset")
    use_server(server, monkeypatch)


@pytest.fixture(autouse=True)
def _packages(workspace, tmp_path):
    (tmp_path / "node_modules").symlink_to(workspace / "node_modules")


class TestTypeScript(FunctionTests):
    file = "add keys.ts"
    bodies: ClassVar = {
        "key": "await null; return { gpk: `ID#${item.id}#${item.long}`, absent: item.absent };",
        "in place": "item.lines[0].cents = Math.round(item.price * 100); delete item.price;"
        " return Object.assign(item, { share: item.ratio, big: item.huge });",
        "copy": "return { ...item, x: 1 };",
        "shorter copy": "const { price, ...rest } = item; return { ...rest, x: price };",
        "copy after delete": "delete item.price; return { ...item, x: 1 };",
        "waits for another": "const all = (globalThis.waiting ??= []);"
        " await new Promise((go) => all.push(go) > 1 && all.splice(0).forEach((each) => each())); return { x: 1 };",
        "nested item": "return { x: item };",
        "dropped": "item.price = 1; return { x: 1 };",
        "dropped deep": "item.lines[0].n = 1; return { x: 1 };",
        "repeats": "return { v: item.v + 1 };",
        "new key": "return { id: 'b' };",
        "text": "return 'SET x = 1';",
        "float": "return { x: item.price * 100 };",
        "long": "return { x: item.long + 1 };",
        "json": "return { x: JSON.parse(JSON.stringify(item.lines)) };",
        "clone": "return { x: structuredClone(item.lines) };",
        "huge": "return { x: Number(item.huge) };",
        "nan": "return { x: item.none * 2 };",
        "date": "return { x: new Date(0) };",
        "misspelled": "return { x: 1, price: item.prize };",
        "raises": "return { x: item.none.length };",
        "prints": "console.log(item); return { x: 1 };",
        "syntax": "return (",
        "exit": "if (item.id === 'a') process.exit(3); return { x: 1 };",
        "edits itself": "require('node:fs').writeFileSync(import.meta.filename, ''); return { x: 1 };",
        "large": "return { x: 'x'.repeat(300_000) };",
    }
    failures: ClassVar = {
        "float": "28116.000000000004 may have been rounded",
        "long": "a JavaScript number would round 1234",
        "json": "a JavaScript number would round 1234",
        "clone": "could not be cloned",
        "huge": "1e+38 may have been rounded",
        "nan": "cannot store NaN",
        "date": "cannot store 1970-01-01",
        "misspelled": "price would become undefined",
        "raises": f"(reading 'length') ({file}:2)",
    }

    def source(self, body):
        return f"export async function backfill(item: Record<string, any>) {{\n{body}\n}}\n"

    def test_calls_of_an_async_function_overlap(self):
        output_of("item", "put", "trades", '{"id": "b"}')
        assert self.changed("waits for another", "--segments", "1") == 2

    def test_the_function_may_print_its_item(self):
        ended = run_in_process(*self.command("prints"))
        assert (ended.status, f"{self.file} |   price: 281.16," in ended.stderr) == (0, True), ended


ENTITY = """
import { Entity } from "electrodb";
export const Trade = new Entity({
  model: { service: "market", entity: "trade", version: "1" },
  attributes: { id: { type: "string" }, ticker: { type: "string" }, at: { type: "string" } },
  indexes: {
    byId: { pk: { field: "pk", composite: ["id"] } },
    byTicker: { index: "gsi1", pk: { field: "gsi1pk", composite: ["ticker"] }, sk: { field: "gsi1sk", composite: ["at"] } },
  },
}, { table: "trades" });
"""


@pytest.mark.usefixtures("cluster")
def test_the_manual_s_function_gives_items_the_keys_of_electrodb(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    page = (ROOT / "docs/reference/backfill.md").read_text(encoding="utf-8")
    [code] = [block["code"] for block in BLOCK.finditer(page) if "__edb_e__" in block["code"]]
    Path("model.ts").write_text(ENTITY, encoding="utf-8")
    Path("keys.ts").write_text(code, encoding="utf-8")
    output_of("table", "create", "trades", "pk")
    trade = {"pk": "$market$trade_1#id_a", "__edb_e__": "trade", "id": "a", "ticker": "AMZN", "at": "2027"}
    for item in trade, {"pk": "other"}:
        output_of("item", "put", "trades", json.dumps(item))
    output_of("backfill", "trades", "--function", "keys.ts")
    keys = {"gsi1pk": "$market#ticker_amzn", "gsi1sk": "$trade_1#at_2027"}
    assert sorted(map(json.loads, output_of("scan", "trades")), key=len) == [{"pk": "other"}, trade | keys]


TO_CENTS = """
export function backfill(item: { price: number; unit?: string }) {
  return item.unit ? null : { price: item.price * 100, unit: "cent" };
}
"""


def test_each_price_is_multiplied_once_under_writes_a_crash_and_a_kill(tmp_path):
    (tmp_path / "cents.ts").write_text(TO_CENTS, encoding="utf-8")
    with serving("--spread-leaders", "--partitions", "3") as server, ThreadPoolExecutor(WRITERS) as threads:
        db, model = filled(server)
        target = "--endpoint", server.url, "--region", db.meta.region_name
        arguments = command("backfill", "items", "--function", str(tmp_path / "cents.ts"), *target)
        stop, names = threading.Event(), list(model)

        def wait_for_changed(count):
            request = {
                "TableName": "items",
                "Select": "COUNT",
                "ScanFilter": {"unit": {"ComparisonOperator": "NOT_NULL"}},
            }
            wait_until(
                lambda: db.scan(**request)["Count"] > count, "some items are changed", WAIT_SECONDS_MAX
            )

        writers = [
            threads.submit(keep_writing, server.url, model, names[n::WRITERS], stop) for n in range(WRITERS)
        ]
        try:
            with subprocess.Popen([*arguments, "--rate", "50"], env=neutral_environment()) as first:
                try:
                    wait_for_changed(30)
                finally:
                    first.kill()
            server.change("faults", verb="lost_answer", operation="UpdateItem", count=20)
            with subprocess.Popen(
                [*arguments, "--rate", "500"], env=neutral_environment(), stdout=subprocess.PIPE
            ) as second:
                wait_for_changed(ITEMS // 10)
                server.change("faults", verb="crash", node="n2")
                result = json.loads(second.communicate()[0])
        finally:
            stop.set()
        for writer in writers:
            writer.result()
        assert (second.returncode, 0 < result["changed"] < ITEMS - 30) == (0, True)
        assert stored(db) == {
            name: item | {"price": item["price"] * 100, "unit": "cent"} for name, item in model.items()
        }
