/** Takes each module of the project when it has loaded: it wraps the exports, and notes the top-level variables. */

import { isProject, projectPath } from "../callers/frames.js";
import { shared } from "../routing/shared.js";
import { importsIn } from "./declarations.js";
import type { Loaded } from "./instrument.js";
import { libraries, Variable } from "./snapshot.js";
import { parseFragment } from "./syntax.js";
import { isClass, isMock, isObject, projectPrototypes, sourceOf, tryRead } from "./values.js";
import { wrap, wrapClass, wrapExports, wrapTestRouter } from "./wrappers.js";

const TEST_RUNNERS = ["vitest", "mocha", "ava", "node:test", "@jest/globals"];

/** The top-level variables of each module, by its path in the project. */
export const variables = new Map<string, Variable[]>();
/** The modules that import the test runner, such as a suite that several packages share. */
export const sharedSuites = new Set<string>();
/** What the project's modules hold. An import of it through an alias, such as "@/cache", is no library. */
const held = new WeakSet<object>();

/** `evaluate` runs code in the module's scope. */
export function register(loaded: Loaded, evaluate: (code: string) => unknown): void {
  const { path, source, format, declarations, imports } = loaded;
  const name = projectPath(path);
  const read = (code: string) => tryRead(() => evaluate(code));
  const own = declarations.flatMap(({ name: each, isFromPackage }) => {
    const access = read(`${each}, [() => ${each}, ($value) => { ${each} = $value }]`);
    if (!access) return [];
    const variable = new Variable(each, ...(access as [() => unknown, () => void]));
    const value = variable.get();
    if (isFromPackage && isObject(value) && !held.has(value)) libraries.add(value);
    return [variable];
  });
  variables.set(name, own.filter(mayHoldState));
  if (imports.some(isTestRunner)) sharedSuites.add(name);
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
  if (isTestCode) for (const each of own) wrapTestRouter(each.get(), `${name}:${each.name}`);
  else if (viteExports) wrapExports(viteExports, name);
  else if (format !== "module" && module) module.exports = wrapExports(module.exports, name);
  else {
    const borrowed = new Set(declarations.filter((each) => each.isDestructured).map((each) => each.name));
    const defined = own.filter((each) => !borrowed.has(each.name)); // the others may be a library's
    for (const each of defined) tryRead(() => each.set(wrap(each.get(), `${name}:${each.name}`)));
  }
}

/** Vitest replaces the name of a package with the path of its file. */
function isTestRunner(specifier: string): boolean {
  const name = specifier.split("node_modules/").at(-1);
  return TEST_RUNNERS.some((each) => `${name}/`.startsWith(`${each}/`));
}

function mayHoldState(variable: Variable): boolean {
  const value = variable.get();
  return typeof value !== "function" || isClass(value) || isMock(value);
}

/** Takes a module that an earlier setup file has loaded. Its variables are out of reach. */
export function registerExports(path: string, exported: object, source: string): void {
  if (!isProject(path) || variables.has(projectPath(path))) return;
  const imports = tryRead(() => importsIn(parseFragment(source))) ?? [];
  const loaded: Loaded = { path, source, format: "wrapped", declarations: [], imports };
  register(loaded, (code) => (code === "__vite_ssr_exports__" ? exported : undefined));
}
