/** Takes each module of the project when it has loaded: it wraps the exports, and notes the top-level variables. */

import { DEFAULT_EXPORT, isProject, projectPath } from "../callers/frames.js";
import { shared } from "../routing/shared.js";
import { declarationsIn } from "./declarations.js";
import type { Format } from "./instrument.js";
import { findClients } from "./services.js";
import { libraries, Variable } from "./snapshot.js";
import { isClass, isMock, isObject, projectPrototypes, sourceOf, tryRead } from "./values.js";
import { wrap, wrapClass, wrapExports } from "./wrappers.js";

interface Loaded {
  path: string;
  source: string;
  format: Format;
}

const LIBRARY_IMPORT = /^[^;\n{]*\b(?:require|import)\(["'][^.]/;
const BUILT_INS = new Set(Object.getOwnPropertyNames(globalThis));
const TEST_RUNNER =
  /\b(?:from |require\(|__vite_ssr_import__\()["'](?:[^"']*node_modules\/)?(?:vitest|mocha|ava|node:test|@jest\/globals)["'/]/;

/** The top-level variables of each module, by its path in the project. */
export const variables = new Map<string, Variable[]>();
/** The modules that import the test runner, such as a suite that several packages share. */
export const sharedSuites = new Set<string>();
/** What the project's modules hold. An import of it through an alias, such as "@/cache", is no library. */
const held = new WeakSet<object>();

/** `evaluate` runs code in the module's scope. */
export function register({ path, source, format }: Loaded, evaluate: (code: string) => unknown): void {
  const name = projectPath(path);
  const read = (code: string) => tryRead(() => evaluate(code));
  const declared = declarationsIn(source);
  if (format === "module") declared.set(DEFAULT_EXPORT, { origin: "", isDestructured: false });
  const own = [...declared].flatMap(([each, { origin }]) => {
    const access = read(`${each}, [() => ${each}, ($value) => { ${each} = $value }]`);
    if (!access) return [];
    const variable = new Variable(each, ...(access as [() => unknown, () => void]));
    const value = variable.get();
    if (!isObject(value)) return [variable];
    if (isBuiltIn(each, value)) return [];
    if (LIBRARY_IMPORT.test(origin) && !held.has(value)) libraries.add(value);
    return [variable];
  });
  variables.set(name, own.filter(mayHoldState));
  findClients(path, source);
  if (TEST_RUNNER.test(source)) sharedSuites.add(name);
  const isTestCode = sharedSuites.has(name) || shared.file?.stacks?.isTestCode(path);
  const module = read("module") as { exports: object } | undefined;
  const viteExports = read("__vite_ssr_exports__") as object | undefined;
  const exported = tryRead(() => Object.values(viteExports ?? module?.exports ?? {})) ?? [];
  for (const value of [...own.map((each) => each.get()), module?.exports, ...exported]) {
    if (isObject(value)) held.add(value);
    if (!isClass(value) || !source.includes(sourceOf(value))) continue;
    projectPrototypes.add(value.prototype);
    if (!isTestCode) wrapClass(value, `${name}:${value.name}`);
  }
  if (isTestCode) return;
  if (viteExports) wrapExports(viteExports, name);
  else if (format !== "module" && module) module.exports = wrapExports(module.exports, name);
  else {
    const defined = own.filter((each) => !declared.get(each.name)?.isDestructured); // the others may be a library's
    for (const each of defined) tryRead(() => each.set(wrap(each.get(), `${name}:${each.name}`)));
  }
}

/** The name of an inner scope, such as `console`, may also be that of a global. */
function isBuiltIn(name: string, value: object): boolean {
  return BUILT_INS.has(name) && !isMock(value) && value === tryRead(() => Reflect.get(globalThis, name));
}

function mayHoldState(variable: Variable): boolean {
  const value = variable.get();
  return typeof value !== "function" || isClass(value) || isMock(value);
}

/** Takes a module that an earlier setup file has loaded. Its variables are out of reach. */
export function registerExports(path: string, exported: object, source: string): void {
  if (!isProject(path) || variables.has(projectPath(path))) return;
  register({ path, source, format: "wrapped" }, (code) => (code === "__vite_ssr_exports__" ? exported : undefined));
}
