const { Notes, route, controller, carelessController } = require("../src/required.cjs");

const runner = globalThis.vi ?? jest;

test("results", async () => {
  await new Notes().has("init");
  await route(new Request("http://127.0.0.1/", { method: "POST", body: '{"id": "init"}' }));
  await controller("init", { status: runner.fn() });
  await carelessController("init", { status: runner.fn() });
});
