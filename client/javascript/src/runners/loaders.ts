/** Gives reports the lines of the source, and lets chaos wrap the ES modules that Node.js loads itself. */

import Module, { type LoadFnOutput, type LoadHook } from "node:module";
import { pathToFileURL } from "node:url";
import { instrument } from "../chaos/instrument.js";

/** Since Node.js 22. */
interface NewerModule {
  registerHooks?(hooks: { load(url: string, context: object, next: NextLoad): LoadFnOutput }): void;
  stripTypeScriptTypes?(source: string): string;
}
type NextLoad = (url: string, context: object) => LoadFnOutput;

const { registerHooks, stripTypeScriptTypes } = Module as NewerModule;

export function prepareLoaders(): void {
  if (process.env.TRINAMO_CALLERS === "1") process.setSourceMapsEnabled(true);
  if (process.env.TRINAMO_REPEAT_CALLS !== "1") return;
  // Node.js fails on CommonJS modules if it has both kinds of hooks, and compilers such as tsx use the older kind.
  const flags = `${process.execArgv.join(" ")} ${process.env.NODE_OPTIONS}`;
  const isOnlyHook = flags.match(/--(import|(experimental-)?loader)\b/g)?.length === 1;
  if (registerHooks && isOnlyHook) {
    registerHooks({ load: (url, context, next) => instrumented(url, next(url, context)) });
    return;
  }
  Module.register(pathToFileURL(__filename));
  // Mocha would load ES modules with `require`, which skips this kind of hook.
  Reflect.defineProperty(process.features, "require_module", { value: false });
}

export const load: LoadHook = async (url, context, next) => instrumented(url, await next(url, context));

function instrumented(url: string, loaded: LoadFnOutput): LoadFnOutput {
  const { format, source } = loaded;
  if (!source || !format?.startsWith("module")) return loaded;
  const text = typeof source === "string" ? source : new TextDecoder().decode(source);
  return { ...loaded, source: instrument(format === "module" ? text : withoutTypes(text), url, "module") };
}

function withoutTypes(source: string): string {
  try {
    return stripTypeScriptTypes?.(source) ?? source;
  } catch {
    return source; // Node.js transforms it, or reports the error
  }
}
