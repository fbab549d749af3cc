/**
 * Sees the source of each module as it loads, except those of Node's own loader for ES modules.
 *
 * Vitest and Jest compile modules with `node:vm`, after their own transforms. So this needs no plugin.
 */

import Module from "node:module";
import vm from "node:vm";
import { intercept } from "../chaos/intercept.js";

/** "wrapped" is source that a runner has put into a function. "module" is a native ES module. */
export type Format = "commonjs" | "wrapped" | "module";

export interface Loading {
  source: string;
  file: string;
  format: Format;
  /** Whether Node.js is about to remove the types of TypeScript. */
  hasTypes: boolean;
}

const LOADERS: [owner: object, name: string, format: Format][] = [
  [vm, "runInThisContext", "wrapped"], // Vitest
  [vm, "runInContext", "wrapped"], // Vitest's vm pools
  [vm, "Script", "wrapped"], // Jest 29
  [vm, "compileFunction", "commonjs"], // Jest 30
  [vm, "SourceTextModule", "module"], // Jest with ES modules
  [Module.prototype, "_compile", "commonjs"], // `require`
];

/** `rewrite` returns the source to compile. It replaces the function of an earlier call. */
export function rewriteModules(rewrite: (loading: Loading) => string): void {
  for (const [owner, name, format] of LOADERS) {
    intercept(owner, name, (proceed, args) => {
      const [source, ...rest] = args;
      const options = rest.at(-1) as { filename?: string; identifier?: string } | undefined;
      const file = typeof rest[0] === "string" ? rest[0] : (options?.filename ?? options?.identifier);
      if (typeof file !== "string" || typeof source !== "string") return proceed(args);
      const hasTypes = typeof rest[1] === "string" && rest[1].endsWith("typescript");
      return proceed([rewrite({ source, file, format, hasTypes }), ...rest]);
    });
  }
}
