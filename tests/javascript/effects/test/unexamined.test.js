import { useFirst } from "../src/effects.js";
import { ways } from "../src/ways.js";

function define() {
  beforeAll(() => ways.sync("hook-before"));
  afterAll(() => ways.sync("hook-after"));

  it("has effects in its call and its hooks", async () => {
    await useFirst("promise");
  });
}

// Under Mocha, the hooks of a file would belong to the tests of all files.
if (process.env.RUNNER === "mocha") describe("unexamined", define);
else define();
