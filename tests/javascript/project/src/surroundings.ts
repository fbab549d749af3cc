// A repeat reaches the faulty request only if chaos takes care of what surrounds it.
import http from "node:http";
import { setTimeout as pause } from "node:timers/promises";
import { SendMessageCommand, SQSClient } from "@aws-sdk/client-sqs";
import { increment } from "./entries";
import { db } from "./notes";

let isDone = false, turns = 1;
let { tickets, inner: [coins] } = { tickets: 1, inner: [1] };
const seen = new Set<string>();

export class Once {
  left = 1;

  async count(ids: string[], report: (id: string) => void) {
    const id = ids.pop();
    if (!id || isDone || seen.has(id) || this.left-- < 1) return;
    if (turns-- < 1 || tickets-- < 1 || coins-- < 1) return;
    isDone = true;
    seen.add(id);
    report(id);
    await db.update(increment(id)); // twice
  }
}

export async function afterwards(id: string) {
  await db.update(increment(id)); // twice
}

export async function patient(id: string) {
  await new Promise((resolve) => setTimeout(resolve, 3_600_000));
  const timeout = new Promise((_, reject) => setTimeout(reject, 50_000, new Error("timeout")));
  await Promise.race([timeout, db.update(increment(id))]); // twice
}

export async function overlapping(id: string) {
  await pause(0);
  await db.update(increment(id)); // twice
}

export async function beforeFailure(id: string) {
  await db.update(increment(id)); // twice
}

export async function announce(endpoint: string) {
  const message = new SendMessageCommand({ QueueUrl: `${endpoint}/1/hits`, MessageBody: "hit" });
  const { MessageId } = await new SQSClient({ endpoint }).send(message);
  await db.update(increment(MessageId)); // twice
}

export async function callHome(options: http.RequestOptions) {
  await db.put({ TableName: "notes", Item: { id: "called" } });
  await new Promise((resolve, reject) => http.get(options, (each) => each.resume().on("end", resolve)).on("error", reject));
}
