/**
 * Appends a footer to each module of the project as it loads. The footer hands the module's scope to `modules.ts`.
 * No line or column moves, so source maps stay valid.
 */

import Module from "node:module";
import { type AnyNode, type BlockStatement, type ExportDefaultDeclaration, type Program, tokenizer } from "acorn";
import { DEFAULT_EXPORT, isProject, pathOf, projectPath } from "../callers/frames.js";
import type { Format, Loading } from "../routing/loading.js";
import { type Declaration, declarationsIn, importsIn, withoutExport } from "./declarations.js";
import { parseAs, parseFragment } from "./syntax.js";
import { tryRead } from "./values.js";

export const REGISTER = "trinamo.register";

/** What the footer says about its module. */
export interface Loaded {
  path: string;
  source: string;
  format: Format;
  declarations: Declaration[];
  imports: string[];
}

export type Warn = (warning: string) => void;

const FOOTER_START = `\n;globalThis[globalThis.Symbol.for("${REGISTER}")]?.(`;

/** Returns the source unchanged if it is a library's or cannot be parsed. It has no state, so any thread can call it. */
export function instrument(source: string, file: string, format: Format, warn: Warn): string {
  const path = pathOf(file);
  const hasFooter = source.includes(FOOTER_START); // two loaders may see one module
  if (!isProject(path) || path.endsWith(".snap") || hasFooter) return source;
  try {
    return withFooter(source, path, format);
  } catch (error) {
    warn(
      `chaos cannot parse ${projectPath(path)}, so it may have to rerun whole tests, which finds fewer bugs: ${error}`,
    );
    return source;
  }
}

export function instrumentLoading({ source, file, format, hasTypes }: Loading, warn: Warn): string {
  return instrument(hasTypes && isProject(file) ? withoutTypes(source) : source, file, format, warn);
}

/** If the types cannot be removed, Node.js reports the error when it loads the file. */
export function withoutTypes(source: string): string {
  return tryRead(() => Module.stripTypeScriptTypes(source)) ?? source;
}

function withFooter(source: string, path: string, given: Format): string {
  const program = parse(source, given);
  const format = program.sourceType === "module" ? "module" : given;
  const scope = format === "wrapped" ? bodyOfWrapper(program.body.at(-1)) : program;
  if (!scope) return source; // the project runs a script of its own
  const [edited, added] = format === "module" ? withAssignableExports(program, source) : [source, []];
  const declarations = [...declarationsIn(scope), ...added];
  const loaded: Loaded = { path, source: edited, format, declarations, imports: importsIn(scope) };
  const footer = `${FOOTER_START}${JSON.stringify(loaded)}, ($code) => eval($code));`;
  const end = format === "wrapped" ? scope.end - 1 : edited.length;
  return edited.slice(0, end) + footer + edited.slice(end);
}

function parse(source: string, format: Format): Program {
  if (format === "wrapped") return parseFragment(source);
  if (format === "module") return parseAs("module", source);
  return tryRead(() => parseAs("commonjs", source)) ?? parseAs("module", source); // `require` also loads ES modules
}

/** Jest's wrapper is `({name: function () {…}})`, and Vitest's is `async () => {{…}}`. */
function bodyOfWrapper(node: AnyNode | undefined): BlockStatement | undefined {
  switch (node?.type) {
    case "ExpressionStatement":
      return bodyOfWrapper(node.expression);
    case "ObjectExpression":
      return bodyOfWrapper(node.properties[0]);
    case "Property":
      return bodyOfWrapper(node.value);
    case "FunctionExpression":
    case "ArrowFunctionExpression":
      return bodyOfWrapper(node.body);
    case "BlockStatement":
      return node.body.length === 1 && node.body[0]?.type === "BlockStatement" ? node.body[0] : node;
    default:
      return undefined;
  }
}

/** The exports of a native module change only if the module assigns to its variables. Also returns the added variables. */
function withAssignableExports(program: Program, source: string): [source: string, added: Declaration[]] {
  let edited = source;
  // These edits keep the length, so the positions of the default export stay valid.
  for (const node of program.body.map(withoutExport)) {
    const isConstant = node.type === "VariableDeclaration" && node.kind === "const";
    if (isConstant) edited = replacedInPlace(edited, node.start, node.start + "const".length, "let");
  }
  const statement = program.body.find((each) => each.type === "ExportDefaultDeclaration");
  if (!statement || source.includes(DEFAULT_EXPORT)) return [edited, []];
  const { declaration } = statement;
  const isDeclaration = declaration.type === "FunctionDeclaration" || declaration.type === "ClassDeclaration";
  if (isDeclaration && declaration.id) return [edited, []];
  return [
    `${withNamedDefault(statement, isDeclaration, edited)}\n;export { ${DEFAULT_EXPORT} as default };`,
    [{ name: DEFAULT_EXPORT, isDestructured: false, isFromPackage: false }],
  ];
}

/** A function stays a declaration, because a circular import may call it before its module has run. */
function withNamedDefault({ start, end }: ExportDefaultDeclaration, isDeclaration: boolean, source: string): string {
  const text = source.slice(start, end);
  const head = isDeclaration ? ["export", "default", "async", "function", "*", "class"] : ["export", "default"];
  const words: string[] = [];
  let length = 0;
  for (const token of tokenizer(text, { ecmaVersion: "latest" })) {
    words.push(text.slice(token.start, token.end));
    if (!head.includes(words.at(-1) as string)) break;
    length = token.end;
  }
  const keywords = words.slice(2, -1).join(" ");
  const named = isDeclaration ? `${keywords} ${DEFAULT_EXPORT}` : `let ${DEFAULT_EXPORT} =`;
  return replacedInPlace(source, start, start + length, named);
}

/** Pads the new text with spaces, and keeps the line breaks of the old text. */
function replacedInPlace(source: string, start: number, end: number, text: string): string {
  const blank = source.slice(start, end).replace(/./g, " ");
  return source.slice(0, start) + blank.replace(/^ */, (line) => text.padEnd(line.length)) + source.slice(end);
}
