/**
 * Reads the comment `chaos: allow effects`. It counts for the statement that it is in or above.
 *
 * The source may be TypeScript, so statements are judged by their brackets, as the server does for `chaos: accept`.
 */

import { readFileSync } from "node:fs";
import { COMPILED, type Frame, sourcePath } from "../callers/frames.js";
import { tryRead } from "../chaos/values.js";

const ALLOW = /chaos: allow (side )?effects\b/;
const STRING_OR_COMMENT = /("(?:\\.|[^"\\\n])*"|'(?:\\.|[^'\\\n])*'|`(?:\\.|[^`\\])*`)|\/\/[^\n]*|\/\*.*?\*\//gs;
const STATEMENT_LINES_MAX = 60;

const read = readFileSync; // a test may replace it later
const allowedLines = new Map<string, Set<number>>();

export function allowsEffects({ path, line, name }: Frame): boolean {
  if (name.endsWith(COMPILED)) return false;
  const lines = allowedLines.get(path) ?? allowedIn(tryRead(() => read(sourcePath(path), "utf8")) ?? "");
  allowedLines.set(path, lines);
  return lines.has(line);
}

function allowedIn(source: string): Set<number> {
  if (!ALLOW.test(source)) return new Set();
  const blank = (text: string) => text.replace(/[^\n]/g, "");
  const comments = source.replace(STRING_OR_COMMENT, (text, isString) => (isString ? blank(text) : text)).split("\n");
  const code = source
    .replace(STRING_OR_COMMENT, (text, isString) => (isString ? `"${blank(text)}"` : blank(text)))
    .split("\n");
  const isComment = (index: number) => !!comments[index]?.trim() && !code[index]?.trim();
  const allowed = [...code.keys()].filter((index) => {
    let [first, end] = statementAround(code, index);
    while (isComment(first - 1)) first--;
    return comments.slice(first, end).some((each) => ALLOW.test(each));
  });
  return new Set(allowed.map((index) => index + 1));
}

/** Returns the index of the statement's first line, and that of the line after its last. */
function statementAround(code: string[], index: number): [number, number] {
  const continues = (at: number) => /^\s*\./.test(code[at] ?? "") || /(\(|=|=>)\s*$/.test(code[at - 1] ?? "");
  let [first, end] = [index, index + 1];
  while (first > Math.max(0, index - STATEMENT_LINES_MAX) && continues(first)) first--;
  const limit = Math.min(code.length, first + STATEMENT_LINES_MAX);
  while (end < limit && (isOpen(code.slice(first, end).join("")) || continues(end))) end++;
  return [first, end];
}

function isOpen(text: string): boolean {
  return text.split(/[([]/).length > text.split(/[)\]]/).length;
}
