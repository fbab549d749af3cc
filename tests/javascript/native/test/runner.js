// The same tests run under each runner. AVA has no suites.
const { RUNNER } = process.env;
const runner = RUNNER === "mocha" ? globalThis : (await import(RUNNER)).default;
const assertless = (title, body) => runner(title, async (t) => t.pass(void (await body())));

export const { before, beforeEach, after, describe } = runner;
export const test = RUNNER === "ava" ? assertless : (title, body) => runner.it(title, body);
