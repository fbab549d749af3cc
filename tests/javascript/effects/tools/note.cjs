// Runs as a child process or as a worker thread.
require("node:fs").appendFileSync("journal.txt", `${process.argv.at(-1)}\n`);
