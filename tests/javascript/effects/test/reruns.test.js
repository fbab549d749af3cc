import assert from "node:assert";
import { once } from "node:events";
import http from "node:http";
import { alertOnError } from "../src/effects.js";
import { serve, singleUse } from "../src/harmless.js";

it("alerts after an error", () => new Promise((resolve, reject) => alertOnError((error) => (error ? reject(error) : resolve()))));

it("talks to its own server", async () => {
  const server = http.createServer(serve).listen(0, "127.0.0.1");
  await once(server, "listening");
  const [response] = await once(http.get({ host: "127.0.0.1", port: server.address().port, agent: false }), "response");
  server.close().closeAllConnections();
  assert.equal(response.resume().statusCode, 200);
});

it("makes a call that works only once", async () => {
  await singleUse()();
});
