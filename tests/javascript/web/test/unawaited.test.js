import { rename } from "../src/table.js";

test("a write that nothing awaits", async () => expect(await rename("1")).toBe("renamed"));
