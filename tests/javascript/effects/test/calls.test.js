import assert from "node:assert";
import fs from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import * as effects from "../src/effects.js";
import * as harmless from "../src/harmless.js";
import { createOutbox } from "../src/outbox.js";

// Without a suite, Mocha would run these tests before the suites of earlier files.
describe("calls", () => {
  it("uses its own files", async () => {
    const folder = fs.mkdtempSync(join(tmpdir(), "own-"));
    await harmless.withOwnFiles(folder);
    fs.rmSync(folder, { recursive: true });
  });

  it("mocks the file system", async () => {
    const { rmSync } = fs;
    fs.rmSync = () => {};
    await harmless.withMockedFiles().finally(() => Object.assign(fs, { rmSync }));
  });

  it("sets a variable", async () => {
    process.env.STAGE = "before";
    await harmless.withVariable();
    assert.equal(process.env.STAGE, "after");
  });

  it("uses another AWS service", async () => {
    await harmless.withQueue(`http://127.0.0.1:${process.env.WEB_PORT}/queue`);
  });

  it("leaves work after an error", async () => {
    await effects.leaveWorkOnError();
    await new Promise((resolve) => setTimeout(resolve, 1)); // it fires after the timers that the repeats have left
  });

  it("queues a message after an error", async () => {
    const outbox = createOutbox();
    await effects.queueOnError(outbox);
    await outbox.flushed();
  });

  it("exits after an error", async () => {
    await effects.exitOnError();
  });

  it("allows effects", async () => {
    await effects.announce(["u1", "u2"]);
  });

  it("allows effects after an error", async () => {
    await effects.reportOnError(["u1", "u2"]);
  });
});
