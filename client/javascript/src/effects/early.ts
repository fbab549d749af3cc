/**
 * The hooks that must precede the project's modules, which keep functions such as `execSync` in variables.
 * Under Jest, `jest_preload.cjs` of `trinamo run --chaos` loads this file by its path.
 */

import { syncBuiltinESMExports } from "node:module";
import { tryRead } from "../chaos/values.js";
import { shared } from "../routing/shared.js";
import { watchFileBinding, watchFiles } from "./files.js";
import { watchProcessBinding, watchProcesses } from "./processes.js";

export function installEarlyHooks(): void {
  if (shared.hasEarlyHooks) return;
  shared.hasEarlyHooks = true;
  watchFiles();
  watchProcesses();
  syncBuiltinESMExports();
}

/**
 * Watches the layer below the functions that modules have already kept. That happens if a script replaces NODE_OPTIONS.
 * This layer is deprecated, so it is only the fallback. It shows writes and new processes, but not deletions or moves.
 */
export function installLateHooks(): void {
  const binding = (name: string) => tryRead(() => Reflect.get(process, "binding")(name)) ?? {};
  watchFileBinding(binding("fs"));
  watchProcessBinding(binding("spawn_sync"));
}
