/** `import "trinamo/guard"`: for code that a runner executes outside its test files, such as `globalSetup`. */

import { guardSetup } from "./routing/setup.js";

guardSetup();
// As the first of Jest's `setupFiles`, this stands in for the preload if a script has replaced NODE_OPTIONS.
if (process.env.TRINAMO_WATCH_EFFECTS === "1" && process.env.JEST_WORKER_ID) {
  require("./effects/early.js").installEarlyHooks();
}
