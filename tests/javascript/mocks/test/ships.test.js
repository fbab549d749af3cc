import { DynamoDBClient } from "@aws-sdk/client-dynamodb";
import { DynamoDBDocument, DynamoDBDocumentClient } from "@aws-sdk/lib-dynamodb";
import { mockClient } from "aws-sdk-client-mock";
import * as ships from "../src/ships.js";

RUNNER.mock("../src/client.js", () => ({
  shared: { send: (command) => mockSend(command) },
  connect: () => ({ send: mockSend }),
}));

const page = () => ({ Items: [{ id: "Fram" }, { id: "Maud" }] });
const mockSend = RUNNER.fn(async () => page());
const client = () => ({ send: RUNNER.fn().mockResolvedValueOnce(page()) });

test("import", () => ships.ofImport());
test("getter", () => ships.ofGetter());

test("private field", async () => {
  const own = client();
  expect(await new ships.Fleet(own).list()).toHaveLength(2);
  expect(own.send).toHaveBeenCalledTimes(1);
});

test("closure", () => ships.lister(client())());

test("spy", async () => {
  const spy = RUNNER.spyOn(ships.real, "send").mockResolvedValue(page());
  expect(ships.real.send).toBe(spy);
  await ships.ofSpy();
  spy.mockRestore();
  expect(Object.hasOwn(ships.real, "send")).toBe(false);
});

test("stub", async () => {
  const stub = mockClient(ships.real).resolves(page());
  await ships.ofStub();
  await ships.allPages();
  expect(stub.calls()).toHaveLength(2);
  stub.restore();
});

test("a stub as the client", async () => {
  const stub = mockClient(DynamoDBDocumentClient).resolves(page());
  expect(await new ships.Harbor(stub).list()).toHaveLength(2);
  await ships.twiceAtOnce(stub);
  expect(stub.calls()).toHaveLength(3);
  stub.restore();
});

test("a stub outside a call", async () => {
  const stub = mockClient(ships.real).resolves(page());
  await new Promise((resolve) => ships.bell.emit("ring", resolve));
  stub.restore();
});

test("logger", () => ships.logged(client(), { debug: RUNNER.fn() }));
test("callback", () => new Promise((resolve) => ships.withCallback(client(), resolve)));
test("fake", () => ships.ofFake({ send: async () => page() }));
test("statement", () => ships.statement(client()));
test("census", () => ships.census({ send: RUNNER.fn(async () => page()) }));
test("method", () => ships.ofMethod({ query: RUNNER.fn(async () => page()) }));
test("version 2", () => ships.ofVersion2({ update: RUNNER.fn(() => ({ promise: async () => ({}) })) }));

test("a spy on a method", () => {
  const document = Object.assign(DynamoDBDocument.from(new DynamoDBClient({})), client());
  RUNNER.spyOn(document, "query");
  return ships.ofMethodAboveSend(document);
});

test.each([page(), { Items: [] }])("two correct loops over one range %#", (response) =>
  ships.twiceAtOnce({ send: RUNNER.fn(async () => response) }),
);
