import { add, addAll, checkAndCopy, copy, db, ids } from "../src/notes";
import { seed } from "./seed";

type Unused = {
  removed: "by the compiler";
};

describe("hooks", () => {
  beforeAll(() => add("all"));
  beforeEach(() => add("before"));
  afterEach(() => add("after"));
  describe("inner", () => {
    beforeEach(() => add("inner"));
    test("body", () => add("body"));
  });
});

test("test code", async () => {
  await db.put({ TableName: "notes", Item: { id: "own" } }); // @own
  await seed("helper"); // @helper
});

test("lines", async () => {
  await copy("init", "a"); // @lines
});

test("pages", async () => {
  expect(await ids()).toEqual(["init"]);
});

test("loop", async () => {
  for (const id of ["a", "b"]) await copy("init", id);
});

test("overlapping", async () => {
  await Promise.all([copy("init", "a"), copy("init", "b")]);
  await Promise.all(["c", "d"].map((id) => copy("init", id)));
});

test("fan-out", async () => {
  await addAll(["a", "b", "c"]);
});

test("late first request", async () => {
  await add("a");
  await checkAndCopy("b");
  await checkAndCopy("c");
});

test("matcher", async () => {
  await expect(copy("init", "a")).resolves.toBeUndefined();
});

test.each([1, 2])("same title", () => add("a"));
