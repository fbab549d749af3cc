/** Deletes the sandbox when the process ends, so that global teardown code can still use it. */

import { spawnSync } from "node:child_process";
import { shared } from "../routing/shared.js";
import { control, TIMEOUT_MS } from "../server/control.js";

export function deleteSandboxAtExit(): void {
  process.once("beforeExit", () => {
    process.off("exit", deleteNow);
    shared.file?.sandbox.delete().catch((error) => process.stderr.write(`${error.message}\n`));
  });
  process.once("exit", deleteNow);
}

/** After `process.exit`, only another process can send a request. */
function deleteNow(): void {
  const { file, token } = shared;
  if (!file?.sandbox.keys) return;
  const env = { ...process.env, NODE_OPTIONS: undefined, TRINAMO_CONTROL_TOKEN: token };
  spawnSync(process.execPath, [__filename, file.server.href, file.sandbox.keys.id], { env, timeout: TIMEOUT_MS });
}

if (require.main === module) {
  const [, , server = "", id] = process.argv;
  shared.token = process.env.TRINAMO_CONTROL_TOKEN;
  void control(new URL(server), "DELETE", `sandboxes/${id}`);
}
