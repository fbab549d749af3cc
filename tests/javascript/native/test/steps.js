import assert from "node:assert";
import { faults } from "trinamo";
import { add, ids, star, stars } from "../src/notes.js";
import { test } from "./runner.js";

test("creates", async () => {
  assert.deepEqual(await ids(), ["init"]);
  await add("a");
});
test("leaves a fault", () => faults.throttle());
test("changes", async () => {
  await star("a");
});
test("reads", async () => assert.equal(await stars("a"), "1"));
