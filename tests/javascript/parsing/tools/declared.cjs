// Prints the top-level names of each source in the arguments.
const { dirname } = require("node:path");

const chaos = `${dirname(require.resolve("trinamo"))}/chaos`;
const { declarationsIn } = require(`${chaos}/declarations.js`);
const { parseAs } = require(`${chaos}/syntax.js`);

for (const source of process.argv.slice(2)) {
  console.log(declarationsIn(parseAs("module", source)).map((each) => each.name).join(" "));
}
