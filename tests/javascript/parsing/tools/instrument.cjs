// Instruments the modules in src/ in place, and prints the warnings.
const { readdirSync, readFileSync, writeFileSync } = require("node:fs");
const { dirname, resolve } = require("node:path");

const { instrument } = require(`${dirname(require.resolve("trinamo"))}/chaos/instrument.js`);

for (const path of readdirSync("src").map((name) => resolve("src", name))) {
  writeFileSync(path, instrument(readFileSync(path, "utf8"), path, "module", console.log));
}
