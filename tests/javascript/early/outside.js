// A setup file of Jest, which keeps Node's functions in variables.
const { execFileSync } = require("node:child_process");
const { mkdirSync, readFileSync, rmSync, utimesSync, writeFile, writeFileSync } = require("node:fs");
const { appendFile } = require("node:fs/promises");
const { tmpdir } = require("node:os");
const { promisify } = require("node:util");

exports.file = () => writeFileSync("journal.txt", "file\n", { flag: "a" });
exports.promise = () => appendFile("journal.txt", "promise\n");
exports.child = () => execFileSync("/bin/sh", ["-c", "echo child >> journal.txt"]);
exports.state = () => {
  const path = `${tmpdir()}/state.txt`;
  writeFileSync(path, `${readFileSync(path)} changed`);
};
exports.scratch = () => {
  mkdirSync(`${tmpdir()}/work`, { recursive: true });
  for (const left of ["left.txt", "work/left.txt"]) writeFileSync(`${tmpdir()}/${left}`, "draft");
  writeFileSync(`${tmpdir()}/draft.txt`, "draft");
  rmSync(`${tmpdir()}/draft.txt`);
  writeFileSync(`${tmpdir()}/copy.txt`, "copy");
  utimesSync(`${tmpdir()}/copy.txt`, 0, 0);
};
exports.callback = () => promisify(writeFile)("journal.txt", "callback\n", { flag: "a" });
exports.saveError = () => {
  writeFileSync(`${tmpdir()}/new-error.txt`, "failed");
  writeFileSync(`${tmpdir()}/last-error.txt`, "failed");
};
