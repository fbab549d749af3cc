// Loads the modules in the arguments. Prints what each default export returns, and whether chaos has wrapped it.
const { dirname, resolve } = require("node:path");
const { isProxy } = require("node:util").types;

const { register } = require(`${dirname(require.resolve("trinamo"))}/chaos/modules.js`);
globalThis[Symbol.for("trinamo.register")] = register;

async function describe(name) {
  const exported = (await import(resolve("src", name))).default;
  const entry = exported.run ?? exported;
  return [name, { result: await entry(), isWrapped: isProxy(entry) }];
}

Promise.all(process.argv.slice(2).map(describe)).then((all) => console.log(JSON.stringify(Object.fromEntries(all))));
