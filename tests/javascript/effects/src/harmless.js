// Calls without side effects. Each that writes has the same bug: a retry counts twice.
import fs from "node:fs";
import { join } from "node:path";
import { SendMessageCommand, SQSClient } from "@aws-sdk/client-sqs";
import { ClassicLevel } from "classic-level";
import { db, increment } from "./table.js";

export async function besideEffects() {
  await db.update(increment("a")); // twice
}

export async function withOwnFiles(folder) {
  fs.mkdirSync("uploads", { recursive: true });
  fs.readFileSync("uploads/keep.txt");
  fs.appendFileSync("app.log", "counted\n");
  fs.writeSync(1, "");
  await fs.promises.writeFile(join(folder, "draft.txt"), "");
  const store = new ClassicLevel(join(folder, "store"));
  await store.put("a", "");
  await store.close();
  await db.update(increment("a")); // twice
}

export async function withMockedFiles() {
  fs.rmSync("uploads", { recursive: true });
  await db.update(increment("a")); // twice
}

export async function withVariable() {
  if (process.env.STAGE === "before") await db.update(increment("a")); // twice
  process.env.STAGE = "after";
}

export async function withQueue(endpoint) {
  const client = new SQSClient({ endpoint, md5: false });
  await client.send(new SendMessageCommand({ QueueUrl: `${endpoint}/1/hits`, MessageBody: "hit" }));
  await db.update(increment("a")); // twice
}

export async function withMockedHttp() {
  await fetch(`http://127.0.0.1:${process.env.WEB_PORT}/mocked`);
  await db.update(increment("a")); // twice
}

export function serve(_request, response) {
  const counted = db.update(increment("a")); // twice
  counted.catch(() => response.writeHead(500)).then(() => response.end());
}

/** Chaos cannot restore the variable of a closure. */
export function singleUse() {
  let isUsed = false;
  return async () => {
    await db.get({ TableName: "notes", Key: { id: "init" } });
    if (isUsed) throw new Error("used before");
    isUsed = true;
  };
}
