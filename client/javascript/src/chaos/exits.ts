/** Keeps a repeat from ending the process, as code may do after an error. */

import { lineOf } from "../callers/frames.js";
import { ignoreStoppedErrors } from "../effects/hooks.js";
import { stoppedError } from "../effects/uses.js";
import { shared } from "../routing/shared.js";
import { currentAttempt } from "./attempt.js";
import { intercept } from "./intercept.js";

const TEXT = "ends the process";

/** No comment or flag allows this. A test's own mock of `process.exit` stays in front. */
export function stopExits(): void {
  for (const name of ["exit", "abort"]) {
    intercept(process, name, (proceed, args) => {
      const attempt = currentAttempt();
      if (!attempt?.role) return proceed(args);
      const at = lineOf(shared.file?.stacks?.read()[0]);
      attempt.addEffect({ effect: TEXT, at, allowed: false, entry: undefined });
      ignoreStoppedErrors();
      throw stoppedError(TEXT);
    });
  }
}
