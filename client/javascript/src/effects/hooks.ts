/** Installs the hooks that notice side effects. They pass each call on unchanged, unless the watcher stops it. */

import { syncBuiltinESMExports } from "node:module";
import { runInThisContext } from "node:vm";
import { currentAttempt } from "../chaos/attempt.js";
import { intercept } from "../chaos/intercept.js";
import { shared } from "../routing/shared.js";
import { Causes } from "./causes.js";
import { watchAddons, watchDatabases } from "./databases.js";
import { installEarlyHooks } from "./early.js";
import { watchSignals } from "./processes.js";
import { watchSockets } from "./sockets.js";
import { isStoppedError } from "./uses.js";

const main: NodeJS.Process = runInThisContext("process");

/** The hooks of Node's modules are installed once in a worker, so that they never end up above a test's mock. */
export function installHooks(): Causes {
  if (process !== main) watchProcessObject(process);
  if (shared.causes) return shared.causes;
  watchProcessObject(main);
  installEarlyHooks();
  watchSockets();
  watchDatabases(main);
  syncBuiltinESMExports();
  shared.causes = new Causes();
  return shared.causes;
}

/**
 * Nobody may be waiting for a stopped effect. Its error must not end the process, and with it the other tests. Neither must
 * an error in a repeat, as of a request that the code does not await.
 */
export function ignoreStoppedErrors(): void {
  intercept(main, "emit", (proceed, args) => {
    const isFatal = args[0] === "uncaughtException" || args[0] === "unhandledRejection";
    if (!isFatal) return proceed(args);
    const attempt = currentAttempt();
    attempt?.onCrash?.(args[1]);
    return !!attempt?.role || isStoppedError(args[1]) || proceed(args);
  });
}

function watchProcessObject(owner: NodeJS.Process): void {
  watchSignals(owner);
  watchAddons(owner);
}
