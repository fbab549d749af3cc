/** The keys that a project chooses for another emulator, with "trinamo.testKeys" or `trinamo run --test-keys`. */

import { shared } from "./routing/shared.js";
import { setVariables } from "./server/start.js";
import type { Settings } from "./settings.js";

/** At the developer's own server, such a key would select their tables. If `warns`, a line says that it is not used. */
export function chosenKeys(settings: Settings, warns: boolean): { key: string; secret: string } | undefined {
  const isOfRun = !!process.env.TRINAMO_RUN;
  const [, key, secret] =
    /^([^:]+):(.+)$/.exec((isOfRun && process.env.TRINAMO_TEST_KEYS) || settings.testKeys || "") ?? [];
  if (!key || !secret) return undefined;
  if (isOfRun) return { key, secret };
  if (warns) {
    process.stderr.write(
      'trinamo: "trinamo.testKeys" has no effect, because the key selects the sandbox at TRINAMO_URL. ' +
        "Pass the keys of another emulator to its clients.\n",
    );
  }
  return undefined;
}

/** For a failed test: prints the server's note on displaced keys, once. A `trinamo run` of the user prints it itself. */
export function explainKeys(): void {
  const note = process.env?.TRINAMO_KEYS_NOTE;
  if (!note || !shared.started) return;
  process.stderr.write(`trinamo: ${note}\n`);
  setVariables({ TRINAMO_KEYS_NOTE: null });
}
