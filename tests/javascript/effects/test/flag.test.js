import { archive } from "../src/effects.js";

it("archives", async () => {
  await archive(["u1", "u2"]);
});
