// Only for Vitest.
import { add, ids } from "../src/notes";

describe("suite", () => {
  aroundEach(async (run, { task }) => {
    await add(task.name);
    await run();
    await add("teardown");
  });
  test("a", async () => expect(await ids()).toEqual(["a", "init"]));
  test("b", async () => expect(await ids()).toEqual(["b", "init"]));
});

test("c", async () => expect(await ids()).toEqual(["init"]));
