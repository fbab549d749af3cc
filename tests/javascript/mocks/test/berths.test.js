import { DynamoDBDocumentClient } from "@aws-sdk/lib-dynamodb";
import { berths, ofClass } from "../src/berths.js";
import { Radio, shared } from "../src/client.js";

RUNNER.mock("../src/client.js");
RUNNER.mock("@aws-sdk/lib-dynamodb");

test("automatic mocks", async () => {
  shared.send.mockResolvedValue({ Items: [{ id: "1" }, { id: "2" }] });
  expect(await berths()).toHaveLength(2);
});

test("an instance of an automatic mock uses the mocks of its class", async () => {
  const { send } = DynamoDBDocumentClient.prototype;
  send.mockResolvedValue({ Items: [{ id: "1" }, { id: "2" }] });
  expect(await ofClass(DynamoDBDocumentClient)).toHaveLength(2);
  expect(send).toHaveBeenCalledTimes(1);
  expect(DynamoDBDocumentClient.prototype.send).toBe(send);
});

test("an instance of a mocked class of the project does too", () => {
  Radio.prototype.call.mockReturnValue("mocked");
  expect(new Radio().call()).toBe("mocked");
});

test("a mock is the constructor of its instances", () => {
  const Crane = RUNNER.fn();
  expect(new Crane().constructor).toBe(Crane);
});
