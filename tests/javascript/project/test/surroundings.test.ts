import { appendFileSync } from "node:fs";
import http from "node:http";
import { db } from "../src/notes";
import { afterwards, announce, beforeFailure, callHome, Once, overlapping, patient } from "../src/surroundings";

const runner = globalThis.vi ?? jest;
const server = http.createServer((request, response) => {
  if (process.env.TRINAMO_REPEAT_CALLS) appendFileSync("received", `${request.method}\n`);
  response.end('{"MessageId": "m1", "MD5OfMessageBody": "f09328d495fa622700aabe5707edf00b"}');
});
beforeAll(() => new Promise((resolve) => server.listen(0, "127.0.0.1", resolve)));
afterAll(() => void server.close().closeAllConnections());
afterEach(() => void runner.useRealTimers());

test("the test goes on as if its call had run once", async () => {
  const [once, ids, report] = [new Once(), ["a"], runner.fn()];
  await once.count(ids, report);
  expect([once.left, ids, report.mock.calls]).toEqual([0, [], [["a"]]]);
  expect((await db.get({ TableName: "notes", Key: { id: "a" } })).Item.hits).toBe(1);
  await afterwards("b");
});

test("fake timers", async () => {
  runner.useFakeTimers({ doNotFake: ["nextTick"] });
  const counted = patient("a");
  runner.advanceTimersByTime(3_600_000);
  await counted;
});

test("calls at once", () => Promise.all([overlapping("a"), overlapping("a"), overlapping("b")]));

test("a later failure", async () => {
  await beforeFailure("a");
  expect(1).toBe(2);
});

test("another service", () => announce(`http://127.0.0.1:${server.address().port}`));

test.each([false, true])("another host, keepAlive %s", (keepAlive) => {
  const lookup = (_host, _options, done) => done(null, "127.0.0.1", 4);
  const agent = new http.Agent({ keepAlive });
  return callHome({ host: "home.test", port: server.address().port, family: 4, lookup, agent });
});
