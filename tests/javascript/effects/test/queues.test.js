// The order matters, because a repeat stops later effects. Mocha runs the tests of a file before its suites.
import fs from "node:fs";
import { createMailer, release, rent, toggle, visit, visitAgain, visitInSuite } from "../src/mailer.js";

it("has a call only between its effects", async () => {
  await rent("between");
  await visit("a");
  await release("between");
});

it("has its effects in a loop", async () => {
  for (const id of ["a", "b"]) {
    await toggle("loop");
    await visit(id);
  }
});

describe("with hooks that clean up", () => {
  beforeAll(() => rent("suite"));
  afterAll(() => release("suite"));

  it("examines only the call after its effects", async () => {
    await rent("around");
    await visit("a");
    await release("around");
    await visit("a");
    await visitAgain("a");
  });

  it("is examined", async () => {
    await visitInSuite("a");
  });
});

describe("without hooks", () => {
  const shared = createMailer();

  it("would be cut after an effect of its own code", async () => {
    fs.writeFileSync("uploads/own", "");
    await rent("cut");
    await release("cut");
    fs.rmSync("uploads/own");
    await visit("a");
  });

  it("has an allowed effect only after made-up input", async () => {
    const mailer = createMailer();
    await mailer.register(["full"]);
    await mailer.flushIfFull(); // chaos: allow effects
  });

  it("queues for a later test", async () => {
    await shared.queueOnError("later-test");
  });

  it("flushes what an earlier test has queued", async () => {
    await shared.flush();
    await visit("a");
  });

  it("flushes after its call", async () => {
    const mailer = createMailer();
    await mailer.register(["same-test"]);
    await mailer.flush();
  });
});

describe("with more effects than the watcher looks at", () => {
  afterEach(() => release("busy"));

  it("is busy", async () => {
    fs.mkdirSync("uploads/busy");
    for (let count = 0; count < 2_000; count++) fs.utimesSync("uploads/busy", 0, 0);
    await visit("a");
  });
});

describe("with a hook that flushes", () => {
  const mailer = createMailer();
  afterAll(() => mailer.flush());

  it("queues", async () => {
    await mailer.register(["usual-hook"]);
  });
});

describe("with a hook that sends like a library", () => {
  const mailer = createMailer();
  afterEach(() => fetch(`http://127.0.0.1:${process.env.WEB_PORT}/mailed-${mailer.drain()}`, { method: "POST" }));

  it("queues", async () => {
    await mailer.register(["library"]);
  });
});

describe("with a library that sends without a line of the project", () => {
  const mailer = createMailer();
  // Code from `Function` has no file, like that of a library.
  const send = new Function("url", "return Promise.resolve(url).then(fetch).then((response) => response.text())");
  afterAll(() => send(`http://127.0.0.1:${process.env.WEB_PORT}/mailed-${mailer.drain()}`));

  it("queues", async () => {
    await mailer.queueOnError("a");
    await mailer.register(["unawaited"]);
  });
});

describe("with a hook that flushes only after an error", () => {
  const mailer = createMailer();
  const tidy = () => fs.rmSync("uploads/draft", { force: true });
  beforeAll(() => fs.writeFileSync("uploads/draft", ""));
  if (process.env.RUNNER === "vitest") afterAll(tidy); // it runs the last hook first
  afterEach(() => mailer.purge());
  afterAll(() => mailer.flush());
  if (process.env.RUNNER !== "vitest") afterAll(tidy);

  it("queues", async () => {
    await mailer.queueOnError("keep.txt");
    await mailer.queueOnError("keep.txt");
  });
});
