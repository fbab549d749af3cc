import { add, ids } from "../src/notes";

afterAll(() => Promise.reject(new Error("as planned")));

test("passes", () => add("a"));

test("fails", async () => {
  await add("a");
  throw new Error("as planned");
});

describe("hook", () => {
  afterEach(() => Promise.reject(new Error("as planned")));
  test("fails", () => add("a"));
});

describe("failed setup", () => {
  beforeAll(async () => {
    await add("setup");
    throw new Error("as planned");
  });
  test("does not run", () => {});
});

test("starts clean", async () => expect(await ids()).toEqual(["init"]));
