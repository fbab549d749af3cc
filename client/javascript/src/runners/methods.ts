/** Checks for the private methods that an adapter replaces. Without them, tests would silently share their tables. */

export function requireMethods(runner: string, owner: object | undefined, ...names: string[]): void {
  const missing = names.find((name) => typeof Reflect.get(owner ?? {}, name) !== "function");
  if (missing) throw new Error(`trinamo: this version of ${runner} is not supported: it has no method ${missing}`);
}
