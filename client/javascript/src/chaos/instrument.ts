/**
 * Appends a footer to each module of the project as it loads. The footer hands the module's scope to `modules.ts`.
 * No line or column moves, so source maps stay valid.
 *
 * Vitest and Jest compile modules with `node:vm`, after their own transforms. So this needs no plugin and no parser.
 */

import Module from "node:module";
import vm from "node:vm";
import { DEFAULT_EXPORT, isProject, pathOf } from "../callers/frames.js";
import { intercept } from "./intercept.js";

export const REGISTER = "trinamo.register";

/** "wrapped" is source that a runner has put into a function. "module" is a native ES module. */
export type Format = "commonjs" | "wrapped" | "module";

const UNNAMED_DEFAULT = /^export default (?!(?:async )?function[ *]+[\w$]|class (?!extends\b)[\w$])/m;

/** Returns the source of a library unchanged. It has no state, so a loader's thread can call it. */
export function instrument(source: string, file: string, format: Format): string {
  const path = pathOf(file);
  if (!isProject(path) || path.endsWith(".snap")) return source;
  const code = format === "module" ? withAssignableExports(source) : source;
  const facts = JSON.stringify({ path, source: code, format });
  const footer = `\n;globalThis[globalThis.Symbol.for("${REGISTER}")]?.(${facts}, ($code) => eval($code));`;
  if (format !== "wrapped") return code + footer;
  const end = source.lastIndexOf("\n}");
  return end < 0 ? source : source.slice(0, end) + footer + source.slice(end);
}

/** The exports of a native module change only if the module assigns to its variables. */
function withAssignableExports(source: string): string {
  const assignable = source.replace(/(^(?:export )?|[;}])const /gm, "$1let   "); // tsx removes the line breaks
  if (!UNNAMED_DEFAULT.test(source)) return assignable;
  return `${assignable.replace(UNNAMED_DEFAULT, `let ${DEFAULT_EXPORT} = `)}\n;export { ${DEFAULT_EXPORT} as default };`;
}

/** Instruments the modules that load from now on, except those of Node's own loader for ES modules. */
export function instrumentLoaders(): void {
  const loaders: [owner: object, name: string, format: Format][] = [
    [vm, "runInThisContext", "wrapped"], // Vitest
    [vm, "runInContext", "wrapped"], // Vitest's vm pools
    [vm, "Script", "wrapped"], // Jest 29
    [vm, "compileFunction", "commonjs"], // Jest 30
    [vm, "SourceTextModule", "module"], // Jest with ES modules
    [Module.prototype, "_compile", "commonjs"], // `require`
  ];
  for (const [owner, name, format] of loaders) {
    intercept(owner, name, (proceed, [source, ...rest]) => {
      const options = rest.at(-1) as { filename?: string; identifier?: string } | undefined;
      const file = typeof rest[0] === "string" ? rest[0] : (options?.filename ?? options?.identifier);
      return proceed([file && typeof source === "string" ? instrument(source, file, format) : source, ...rest]);
    });
  }
}
