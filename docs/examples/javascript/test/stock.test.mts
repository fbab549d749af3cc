import { faults, usage } from "trinamo";
import { beforeAll, expect, test } from "vitest";
import { available, reserve, restock, setStock } from "../src/stock.js";

beforeAll(() => setStock("tea", 2));

test("an order reserves one unit", async () => {
  expect(await reserve("tea", "order-1")).toBe(true);
  expect(await available("tea")).toBe(1);
});

test("a delivery adds to the stock", async () => {
  await restock("tea", 1);
  expect(await available("tea")).toBe(3);
});

test("a retry after a lost response reserves no second unit", async () => {
  const fault = await faults.lostAnswer({ operation: "UpdateItem", count: 1 });
  expect(await reserve("tea", "order-2")).toBe(true);
  expect(await fault.fired()).toBe(1);
  expect(await available("tea")).toBe(1);
});

test("a reservation costs one write unit", async () => {
  const used = await usage(() => reserve("tea", "order-3"));
  expect(used).toMatchObject({ writeUnits: 1, scans: 0 });
});
