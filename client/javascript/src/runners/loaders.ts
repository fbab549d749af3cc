/** Gives reports the lines of the source, and lets chaos wrap the ES modules that Node.js loads itself. */

import Module, { type InitializeHook, type LoadFnOutput, type LoadHook } from "node:module";
import { pathToFileURL } from "node:url";
import { MessageChannel, type MessagePort } from "node:worker_threads";
import { shared } from "../routing/shared.js";

/** Only the hidden execution loads the parser. */
let instrumenting: typeof import("../chaos/instrument.js");
let warn = (warning: string) => shared.file?.warn(warning);

export function prepareLoaders(): void {
  if (process.env.TRINAMO_CALLERS === "1") process.setSourceMapsEnabled(true);
  if (process.env.TRINAMO_REPEAT_CALLS !== "1") return;
  // Node.js fails on CommonJS modules if it has both kinds of hooks, and compilers such as tsx use the older kind.
  const flags = `${process.execArgv.join(" ")} ${process.env.NODE_OPTIONS}`;
  const isOnlyHook = flags.match(/--(import|(experimental-)?loader)\b/g)?.length === 1;
  if (isOnlyHook) {
    instrumenting = require("../chaos/instrument.js");
    Module.registerHooks({ load: (url, context, next) => instrumented(url, next(url, context)) });
    return;
  }
  const { port1, port2 } = new MessageChannel();
  port1.on("message", warn).unref();
  Module.register(pathToFileURL(__filename), { data: port2, transferList: [port2] });
  // Mocha would load ES modules with `require`, which skips this kind of hook.
  Reflect.defineProperty(process.features, "require_module", { value: false });
}

/** It runs in the loader's thread, like `load`. */
export const initialize: InitializeHook<MessagePort> = (port) => {
  instrumenting = require("../chaos/instrument.js");
  warn = (warning) => port.postMessage(warning);
};

export const load: LoadHook = async (url, context, next) => instrumented(url, await next(url, context));

function instrumented(url: string, loaded: LoadFnOutput): LoadFnOutput {
  const { format, source } = loaded;
  if (!source || !format?.startsWith("module")) return loaded;
  const { instrument, withoutTypes } = instrumenting;
  const text = typeof source === "string" ? source : new TextDecoder().decode(source);
  return { ...loaded, source: instrument(format === "module" ? text : withoutTypes(text), url, "module", warn) };
}
