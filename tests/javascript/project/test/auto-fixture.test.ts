// Only for Vitest, which sets up such a fixture before the first hook.
import { add, ids } from "../src/notes";

const seeded = test.extend({
  seed: [async ({ task }, use) => use(await add(task.name)), { auto: true }],
});

describe("suite", () => {
  beforeAll(() => {});
  seeded("a", async () => expect(await ids()).toEqual(["a", "init"]));
  seeded("b", async () => expect(await ids()).toEqual(["b", "init"]));
});

seeded("c", async () => expect(await ids()).toEqual(["c", "init"]));
