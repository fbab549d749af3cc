import assert from "node:assert";
import { add, ids, star } from "../src/notes.js";
import { after, before, beforeEach, describe, test } from "./runner.js";

before(() => add("file"));
beforeEach(() => add("each"));

test("writes", () => add("own"));
test("fails by itself", () => star("unknown"));
test("needs the first", () => star("own"));

for (const title of ["left", "right"]) {
  describe?.(title, () => {
    before(() => add(title));
    after(async () => assert.deepEqual(await ids(), ["file", "init", title]));
    test("reads", async () => assert.deepEqual(await ids(), ["each", "file", "init", title]));
  });
}
