import { createMailer } from "../src/mailer.js";
import { never } from "../src/unparsed.js";

const mailer = createMailer();

it("queues for a later test", async () => {
  await mailer.register(["e1", "e2"]);
  never.toString();
});

it("flushes after its call", async () => {
  await mailer.queueOnError("a");
  await mailer.register(["s1", "s2"]);
  await mailer.flush();
});
