// nock mocks sockets. If no mock fits a request, it opens a real connection behind the mocked socket.
import nock from "nock";
import { use } from "../src/effects.js";
import { connect, disconnect } from "../src/ways.js";

beforeAll(() => connect());
afterAll(() => disconnect());

it("mocks a service of AWS", async () => {
  nock("https://sqs.eu-west-1.amazonaws.com").get("/queue").reply(200, "mocked");
  expect(await (await fetch("https://sqs.eu-west-1.amazonaws.com/queue")).text()).toBe("mocked");
});

it("does not reach a service of AWS that has no mock", async () => {
  const error = await fetch("https://none.eu-west-1.amazonaws.com").catch((error) => error);
  expect(String(error.cause)).toContain("may not connect");
});

it("has a request without a mock", async () => void (await use("request")));
it("has one on a used connection", async () => void (await use("pooled")));
it("has one on an unused connection", async () => void (await use("openSocket")));
