// Gives Mocha, AVA and node:test the globals of Vitest and Jest. AVA has no suites.
const { RUNNER } = process.env;
const runner = RUNNER === "mocha" ? globalThis : (await import(RUNNER)).default;

globalThis.beforeAll = (hook) => runner.before(hook);
globalThis.afterAll = (hook) => runner.after(hook);
if (RUNNER === "node:test") Object.assign(globalThis, { describe: runner.describe, it: runner.it });
if (RUNNER === "ava") {
  globalThis.describe = (_title, body) => body();
  globalThis.it = (title, body) => runner(title, async (t) => t.pass(void (await body())));
}
