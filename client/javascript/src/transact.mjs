// Retries transactions, and the plain writes that meet them. No SDK retries a conflict.
import { randomUUID } from "node:crypto";
import { TransactWriteCommand } from "@aws-sdk/lib-dynamodb";

const BUSY = new Set([
  "TransactionConflict",
  "TransactionInProgressException",
  "ThrottlingError",
  "ThrottlingException",
  "ProvisionedThroughputExceeded",
  "ProvisionedThroughputExceededException",
  "RequestLimitExceeded",
]);
const NO_RESPONSE = /^(TimeoutError|ECONNRESET|ECONNREFUSED|EPIPE|ETIMEDOUT|EHOSTUNREACH|ENETUNREACH|EAI_AGAIN)$/;
const TOKEN_SECONDS = 300; // DynamoDB forgets a token after 600 seconds, and the SDK's own retries need the rest

/** `failed` has the index of each action whose condition failed. */
export class Rejected extends Error {
  name = "Rejected";

  /**
   * @param {number[]} failed
   * @param {unknown} [cause]
   */
  constructor(failed, cause) {
    super(`the condition of action ${failed.join(", ")} failed`, { cause });
    this.failed = failed;
  }
}

/** Yield for each attempt whether it is the last, with jittered backoff in between. */
export async function* attempts(seconds = 20) {
  const deadline = Date.now() + 1000 * seconds;
  // The pauses count too, so that the loop also ends in a test whose clock stands still.
  for (
    let pause = 50, waited = 0;
    Date.now() < deadline && waited < 1000 * seconds;
    pause = Math.min(2 * pause, 1000)
  ) {
    yield false;
    const milliseconds = Math.random() * pause;
    await new Promise((resolve) => setTimeout(resolve, milliseconds));
    waited += milliseconds;
  }
  yield true;
}

/**
 * Apply all actions once, through a DynamoDBDocumentClient. If a condition is false, apply none, and throw `Rejected`.
 * After `seconds`, or at most `TOKEN_SECONDS`, throw the last error. The actions may then have been applied.
 * In a Lambda function, pass fewer `seconds` than its timeout.
 *
 * @param {import("@aws-sdk/lib-dynamodb").DynamoDBDocumentClient} client
 * @param {NonNullable<import("@aws-sdk/lib-dynamodb").TransactWriteCommandInput["TransactItems"]>} actions
 */
export async function transact(client, actions, seconds = 20) {
  const token = randomUUID(); // it makes another attempt safe after an unknown outcome
  const tokenEnds = Date.now() + 1000 * TOKEN_SECONDS;
  for await (const isLast of attempts(seconds)) {
    try {
      await client.send(new TransactWriteCommand({ TransactItems: actions, ClientRequestToken: token }));
      return;
    } catch (/** @type {any} */ error) {
      /** @type {string[]} */
      const codes = error.CancellationReasons?.map((/** @type {any} */ reason) => reason.Code) ?? [error.name];
      const isOutage =
        error.$metadata?.httpStatusCode >= 500 || NO_RESPONSE.test(error.name) || NO_RESPONSE.test(error.code);
      const mayPass = isOutage || codes.some((code) => BUSY.has(code));
      const failed = codes.flatMap((code, at) => (code === "ConditionalCheckFailed" ? [at] : []));
      // A busy item's condition was not checked, so only a later attempt shows all that fail.
      if (failed.length > 0 && !mayPass) throw new Rejected(failed, error);
      if (isLast || Date.now() > tokenEnds || !mayPass || codes.includes("ValidationError")) throw error;
    }
  }
}

/**
 * Return the result of a plain write, and repeat it while a transaction holds its item.
 *
 * @template T
 * @param {() => Promise<T>} write
 * @returns {Promise<T>}
 */
export async function retryConflicts(write, seconds = 20) {
  for await (const isLast of attempts(seconds)) {
    try {
      return await write();
    } catch (/** @type {any} */ error) {
      if (isLast || error.name !== "TransactionConflictException") throw error;
    }
  }
  throw new Error("unreachable: the last attempt returns or throws");
}
