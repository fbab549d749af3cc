// A setup file of Jest, which keeps Node's functions in variables.
const { execFileSync } = require("node:child_process");
const { appendFileSync, rmSync, writeFileSync } = require("node:fs");
const { tmpdir } = require("node:os");

exports.file = () => appendFileSync("journal.txt", "file\n");
exports.child = () => execFileSync("/bin/sh", ["-c", "echo child >> journal.txt"]);
exports.scratch = () => {
  writeFileSync(`${tmpdir()}/draft.txt`, "draft");
  rmSync(`${tmpdir()}/draft.txt`);
};
