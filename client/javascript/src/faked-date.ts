/** Reads the test's date without moving it. */

/** A call of a mocked `Date.now` would use up a value that is meant for the code under test. */
export function testsNow(): number {
  if (typeof Date.now !== "function") return Number.NaN; // a mock of the whole class
  const { mock, lastCall } = Date.now as {
    mock?: { results?: { value: unknown }[] };
    lastCall?: { returnValue: unknown };
  };
  if (mock) return Number(mock.results?.at(-1)?.value);
  if ("isSinonProxy" in Date.now) return Number(lastCall?.returnValue);
  const isHandwritten = isBuiltIn(Date) && !isBuiltIn(Date.now); // fake timers replace the whole class
  return isHandwritten ? Number.NaN : Date.now();
}

/** A proxy also shows native code, but no name. */
function isBuiltIn(value: unknown): boolean {
  if (typeof value !== "function") return false;
  return /^function \w+\(\) \{ \[native code\]/.test(Function.prototype.toString.call(value));
}
