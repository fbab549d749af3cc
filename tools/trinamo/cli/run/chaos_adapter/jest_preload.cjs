// Installs the npm package's hooks for side effects before Jest's `setupFiles` can keep Node's original functions.
// Chaos names this file in NODE_OPTIONS. It waits for the first test context, so that Jest's own modules keep the originals.

const { existsSync } = require("fs");
const { dirname, join } = require("path");
const vm = require("vm");

const { createContext } = vm;
let isInstalled = false;

vm.createContext = function (...args) {
  const jest = !isInstalled && Object.keys(require.cache).find((path) => /[\\/]jest-runtime[\\/]/.test(path));
  if (jest) {
    isInstalled = true;
    const hooks = findHooks([process.cwd(), dirname(jest)]);
    if (hooks && existsSync(hooks)) require(hooks).installEarlyHooks(); // a package of another version gets its line later
  }
  return createContext.apply(this, args);
};

function findHooks(paths) {
  try {
    return join(dirname(require.resolve("trinamo/package.json", { paths })), "dist/effects/early.js");
  } catch {
    return undefined; // the project does not use the package
  }
}
