/** Which files are test code. `trinamo run` hands over its definition, with the changes of `--test-code`. */

// For a run without that command. A test keeps this copy equal to `trinamo.bugs.findings.testcode`.
const DEFAULTS = [
  "(.*/)?([Tt]ests?|__tests__|__mocks__|__fixtures__|[Tt]est[-_]?([Uu]tils?|[Hh]elpers?))/.*",
  "(.*/)?(test_[^/]*|[^/]*_test|conftest|factories|fixtures|testing|tests|testutils)\\.py",
  ".*Tests?\\.(java|kt|cs)",
  "(?!.*\\.py$)(.*/)?[Ss]pecs?/.*",
  "(?!.*\\.py$)(.*[/._-])?([Tt]est|[Ss]pec|[Ff]ixtures|[Ff]actories|[Tt]est[-_]?([Uu]tils?|[Hh]elpers?)|(jest|vitest)\\.setup)\\.\\w+",
  ".*\\.(test|spec)[A-Z._-][^/]*\\.[cm]?[jt]sx?",
];
const TEST_CODE = new RegExp(`^(${process.env.TRINAMO_TEST_CODE || DEFAULTS.join("|")})$`);

/** `path` is relative to the project's root, with slashes. */
export function isTestPath(path: string): boolean {
  return TEST_CODE.test(path);
}
