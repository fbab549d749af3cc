/** Gives the public functions the file of the running test. */

import { shared } from "./routing/shared.js";
import type { TestFile } from "./test-file.js";

/** Throws unless a test is running that has the sandbox to itself. `subject` names the public function. */
export function runningFile(subject: string): TestFile {
  const { file } = shared;
  if (!file) {
    throw new Error('trinamo: add "trinamo/vitest" to setupFiles, or "trinamo/jest" to setupFilesAfterEnv');
  }
  if (!file.running) throw new Error(`trinamo: use \`${subject}\` in a test, or in its beforeEach or afterEach`);
  if (file.running.test.isConcurrent) {
    throw new Error(`trinamo: a concurrent test cannot use \`${subject}\`, because it shares its sandbox`);
  }
  return file;
}
