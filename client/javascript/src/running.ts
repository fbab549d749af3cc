/** Gives the public functions the file of the running test. */

import { shared } from "./routing/shared.js";
import type { TestFile } from "./test-file.js";

/** Throws unless the runner has an adapter. */
export function openFile(): TestFile {
  const { file } = shared;
  if (!file) {
    throw new Error(
      'trinamo: add "trinamo/vitest" to setupFiles, or "trinamo/jest" to setupFilesAfterEnv, or --import=trinamo/register',
    );
  }
  return file;
}

/** Throws unless a test is running. `subject` names the public function. */
export function runningFile(subject: string): TestFile {
  const file = openFile();
  if (!file.running) throw new Error(`trinamo: use \`${subject}\` in a test, or in its beforeEach or afterEach`);
  return file;
}
