import { berths } from "../src/berths.js";
import { shared } from "../src/client.js";

RUNNER.mock("../src/client.js");
RUNNER.mock("@aws-sdk/lib-dynamodb");

test("automatic mocks", async () => {
  shared.send.mockResolvedValue({ Items: [{ id: "1" }, { id: "2" }] });
  expect(await berths()).toHaveLength(2);
});
