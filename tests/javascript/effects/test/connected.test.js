import { tryEverythingOnError, use, useFirst } from "../src/effects.js";
import { besideEffects } from "../src/harmless.js";
import { connect, disconnect } from "../src/ways.js";

describe("connected", () => {
  beforeAll(() => connect());
  afterAll(() => disconnect());

  it("has calls with and without effects", async () => {
    await useFirst("sync");
    await besideEffects();
  });

  it("has effects", async () => {
    await use("sync");
    await use("callback");
    await use("promise");
    await use("newStream");
    await use("openStream");
    await use("descriptor");
    await use("handle");
    await use("removal");
    await use("child");
    await use("syncChild");
    await use("signal");
    await use("thread");
    await use("request");
    await use("pooled");
    await use("fetch");
    await use("unix");
    await use("openSocket");
    await use("http2");
    await use("udp");
    await use("store");
  });

  it("has effects only after an error", async () => {
    await tryEverythingOnError();
  });
});
