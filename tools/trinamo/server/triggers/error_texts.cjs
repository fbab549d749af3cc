// Describes the errors of a Node.js handler. A handler may throw any value, so no member of an error is certain.
"use strict";
const path = require("node:path");
const { inspect } = require("node:util");

const TRACE_MAX = 20_000; // characters
const INNER_MAX = 10; // errors inside one error
const MISSING = /^(?:Cannot find \w+|Could not resolve) ['"](.+?)['"](?: imported from (.*))?/;
const NODE_FRAME = /^ +at .*\bnode:/;

function missingImport(/** @type {string | undefined} */ name, /** @type {string} */ importer) {
  const advice = "install it with npm, correct the import, or name a built handler";
  return `Cannot find ${name} from ${path.basename(importer)}; ${advice}`;
}

/** Return one line if esbuild has rejected the code. */
function buildProblem(/** @type {any} */ error) {
  const isOfEsbuild = error?.warnings && error.errors?.[0]?.location;
  if (!isOfEsbuild) return undefined;
  const { text, location } = error.errors[0];
  const missing = MISSING.exec(text);
  if (missing) return missingImport(missing[1], location.file);
  return `${location.file}:${location.line}: ${text}; fix that, or name a built handler`;
}

/** Return one line if Node.js has not found an import. `file` is that of the handler. */
function importProblem(/** @type {any} */ error, /** @type {string} */ file) {
  if (!/MODULE_NOT_FOUND$/.test(error?.code)) return undefined;
  const missing = MISSING.exec(error.message);
  if (!missing) return undefined;
  const [, name, esModule] = missing;
  const importer = esModule ?? error.requireStack?.[0] ?? file;
  const bundle = `${file}.cjs`; // it exists only in memory
  return missingImport(name, importer.replace(bundle, file));
}

/** Return the errors inside an error, at any depth: its cause, and lists such as Powertools' `recordErrors`. */
function innerErrors(/** @type {unknown} */ error) {
  const found = new Set([error]);
  for (const each of found) {
    if (!(each instanceof Error) || found.size > INNER_MAX) continue;
    if (each.cause) found.add(each.cause);
    const members = Object.values(Object.getOwnPropertyDescriptors(each)).flatMap(({ value }) => value);
    for (const member of members) if (member instanceof Error) found.add(member);
  }
  return [...found].slice(1, 1 + INNER_MAX);
}

function textOf(/** @type {unknown} */ error) {
  return error instanceof Error ? String(error) : inspect(error);
}

/** Return an error and the first error inside it, since the outer one often says only that something has failed. */
function summaryOf(/** @type {unknown} */ error) {
  return [error, ...innerErrors(error).slice(0, 1)].map(textOf).join("; caused by ").slice(0, TRACE_MAX);
}

/**
 * Return the stacks of an error and of the errors inside it, without our frames and those of Node.js.
 * The error's other members are left out, because a request ID would make each retry's trace differ.
 * @param {any} error
 * @param {string | undefined} unparsed The last file with a syntax error. The error of an ES module does not name it.
 */
function traceOf(error, unparsed) {
  const stack = [error, ...innerErrors(error)].map((each) => each?.stack ?? textOf(each)).join("\nCaused by ");
  const lines = stack.split("\n").filter((line) => !line.includes(__dirname) && !NODE_FRAME.test(line));
  const lacksFile = error instanceof SyntaxError && lines.length === 1;
  if (lacksFile && unparsed) lines.push(`    at ${unparsed}`);
  return lines.join("\n").slice(0, TRACE_MAX);
}

module.exports = { buildProblem, importProblem, summaryOf, traceOf };
