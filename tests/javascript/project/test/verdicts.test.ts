import { add, ids } from "../src/notes";

declare const vi: any;
const isVitest = typeof vi !== "undefined";

(isVitest ? test.fails : test.failing)("is expected to fail", () => Promise.reject(new Error("as planned")));

let attempts = 0;
async function attempt() {
  expect(await ids()).toEqual(["init"]);
  await add("attempt");
  expect(++attempts).toBe(2);
}
if (!isVitest) jest.retryTimes(1);
test("is retried", ...(isVitest ? [{ retry: 1 }, attempt] : [attempt]));
