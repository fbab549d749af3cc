/**
 * Finds the functions that have returned a promise of Dynamoose without `await`, as in `return model.update(key, input)`.
 *
 * V8's stack has only the functions that run or await. Dynamoose awaits before it sends, so these functions are gone by then.
 * Each of its methods therefore keeps the stack of its call in the async context.
 */

import { AsyncLocalStorage } from "node:async_hooks";
import { intercept } from "../chaos/intercept.js";
import { shared } from "../routing/shared.js";
import { type Frame, packageOf, readSites, type Stacks } from "./frames.js";

/** The methods that send requests, by the exported class. */
const METHODS = {
  Model: ["get", "create", "update", "delete", "batchGet", "batchPut", "batchDelete"],
  Item: ["save", "delete", "populate"],
  Query: ["exec"],
  Scan: ["exec"],
};
/** The default export is `transaction`. */
const FUNCTIONS = ["default", "PopulateItems"];
const TABLE_SETUP = /[\\/]dynamoose[\\/]dist[\\/]Table[\\/]/;

/** Takes a module of Dynamoose before other modules bind its functions. */
export function watchDynamoose(exports: Record<string, unknown>): void {
  for (const name of FUNCTIONS) intercept(exports, name, keepStack);
  for (const [kind, names] of Object.entries(METHODS)) {
    const prototype = (exports[kind] as { prototype?: object } | undefined)?.prototype ?? {};
    for (const name of names) intercept(prototype, name, keepStack);
  }
}

function keepStack(proceed: (args: unknown[]) => unknown, args: unknown[]): unknown {
  const frames = shared.file?.stacks?.read();
  // Dynamoose also calls its own methods later, as in `populate`. The outer method has their stack.
  if (!frames?.[0] || frames[0].isWaiting) return proceed(args);
  shared.dynamooseStacks ??= new AsyncLocalStorage();
  return shared.dynamooseStacks.run(frames, proceed, args);
}

/** Returns the project's frames for a request that is being sent now. */
export function senderFrames(stacks: Stacks): Frame[] {
  const sites = readSites();
  const present = stacks.framesOf(sites);
  // A stack that shows code under test stays as it is, because baselines identify findings by its lines.
  const showsSender = present.some((frame) => !(frame.isTestCode && frame.isWaiting));
  if (showsSender) return present;
  const kept = (shared.dynamooseStacks?.getStore() ?? []).map((frame) => ({ ...frame, isWaiting: true }));
  const code = kept.filter((frame) => !frame.isTestCode);
  if (!code.length || !isRequestOfMethod(sites)) return present;
  // The place where the test waits is the same for all requests of a call.
  return present.length ? [...code, ...present] : kept;
}

/** The async context also reaches callbacks, and the setup of a table, which whatever method comes first begins. */
function isRequestOfMethod(sites: NodeJS.CallSite[]): boolean {
  const files = sites.map((site) => site.getFileName() ?? "");
  return files.some((file) => packageOf(file) === "dynamoose") && !files.some((file) => TABLE_SETUP.test(file));
}
