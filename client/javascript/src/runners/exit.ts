/** Deletes the sandbox when the process ends, so that global teardown code can still use it. */

import { spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { IdleFault } from "../named-tables.js";
import { shared } from "../routing/shared.js";
import { control, TIMEOUT_MS } from "../server/control.js";

export function deleteSandboxAtExit(): void {
  process.once("beforeExit", () => {
    process.off("exit", deleteNow);
    shared.file?.close().catch(report);
  });
  process.once("exit", deleteNow);
}

/** Prints an error that belongs to no running test. A fault without its table also fails the process. */
export function report(error: Error): void {
  process.stderr.write(`${error.message}\n`);
  if (error instanceof IdleFault) process.once("exit", () => Reflect.set(process, "exitCode", process.exitCode || 1));
}

/** After `process.exit`, only another process can send a request. */
function deleteNow(): void {
  const { file, token } = shared;
  if (!file?.sandbox.keys) return;
  const env = { ...process.env, NODE_OPTIONS: undefined, TRINAMO_CONTROL_TOKEN: token };
  const input = JSON.stringify(file.watcher?.takeMessages() ?? []);
  spawnSync(process.execPath, [__filename, file.server.href, file.sandbox.keys.id], {
    env,
    input,
    timeout: TIMEOUT_MS,
  });
}

/** The input has the side effects of the last hooks. */
async function finish(server: URL, id: string): Promise<void> {
  try {
    for (const each of JSON.parse(readFileSync(0, "utf8"))) await control(server, "POST", "chaos/effects", each);
  } finally {
    await control(server, "DELETE", `sandboxes/${id}`);
  }
}

if (require.main === module) {
  const [, , server = "", id = ""] = process.argv;
  shared.token = process.env.TRINAMO_CONTROL_TOKEN;
  void finish(new URL(server), id);
}
