// Only for Vitest and Jest.
import { countHit } from "../src/effects.js";

it("counts", async () => {
  expect(await new Promise(countHit)).toMatchSnapshot();
});
