// Only for Vitest and Jest. Jest gets nock 14, which mocks `http` and `fetch`. Later versions mock sockets.
import fs from "node:fs";
import nock from "nock";
import { withMockedHttp } from "../src/harmless.js";
import { ways } from "../src/ways.js";

const runner = globalThis.vi ?? jest;

afterEach(() => {
  runner.useRealTimers();
  runner.restoreAllMocks();
});
afterAll(() => nock.restore());

it("mocks HTTP", async () => {
  nock(`http://127.0.0.1:${process.env.WEB_PORT}`).persist().get("/mocked").reply(200);
  await withMockedHttp();
});

it("sees only its own calls of fs, also under fake timers", async () => {
  runner.useFakeTimers();
  const spies = ["appendFile", "existsSync", "realpathSync", "statSync"].map((name) => runner.spyOn(fs, name));
  await ways.callback("spied");
  expect(spies.map((each) => each.mock.calls.length)).toEqual([1, 0, 0, 0]);
});
