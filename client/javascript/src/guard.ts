/** `import "trinamo/guard"`: for code that a runner executes outside its test files, such as `globalSetup`. */

import { guardSetup } from "./routing/setup.js";

guardSetup();
