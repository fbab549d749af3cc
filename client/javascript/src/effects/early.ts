/**
 * The hooks that must precede the project's modules, which keep functions such as `execSync` in variables.
 * Under Jest, `jest_preload.cjs` of `trinamo run --chaos` loads this file by its path.
 */

import { syncBuiltinESMExports } from "node:module";
import { shared } from "../routing/shared.js";
import { watchFiles } from "./files.js";
import { watchProcesses } from "./processes.js";

export function installEarlyHooks(): void {
  if (shared.hasEarlyHooks) return;
  shared.hasEarlyHooks = true;
  watchFiles();
  watchProcesses();
  syncBuiltinESMExports();
}
