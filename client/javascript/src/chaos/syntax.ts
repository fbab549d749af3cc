/** Parses JavaScript with acorn, and answers questions about its syntax tree. */

import { type AnyNode, type Options, type Program, parse } from "acorn";

/** Runners wrap modules in async functions, and a class may use the private names of an outer class. */
const LENIENT: Options = {
  ecmaVersion: "latest",
  allowAwaitOutsideFunction: true,
  allowImportExportEverywhere: true,
  checkPrivateFields: false,
};

/** Throws a `SyntaxError`. */
export function parseAs(sourceType: "commonjs" | "module", source: string): Program {
  return parse(source, { ecmaVersion: "latest", sourceType });
}

/** Parses code that was cut out of a module. Throws a `SyntaxError`. */
export function parseFragment(source: string): Program {
  return parse(source, LENIENT);
}

/** Returns a node and its descendants in the order of the source. It omits the contents of nodes that `enters` rejects. */
export function nodesIn(root: AnyNode, enters: (node: AnyNode) => boolean = () => true): AnyNode[] {
  const found: AnyNode[] = [];
  const pending = [root]; // a long chain of operators would overflow the stack of a recursion
  for (let node = pending.pop(); node; node = pending.pop()) {
    found.push(node);
    if (!enters(node)) continue;
    for (const child of Object.values(node).flat().reverse()) {
      if (typeof child?.type === "string") pending.push(child);
    }
  }
  return found;
}

export function isFunction(node: AnyNode | null | undefined): boolean {
  return ["FunctionExpression", "ArrowFunctionExpression", "FunctionDeclaration"].includes(node?.type ?? "");
}

/** Whether a class gives each instance a function of its own, such as `save = async () => {}`. */
export function hasFunctionField(classSource: string): boolean {
  return nodesIn(parseFragment(`(${classSource})`)).some((node) => isFunction(fieldValueOf(node)));
}

/** A compiler may turn a field into `this.save = value` or `defineProperty(this, "save", value)`. */
function fieldValueOf(node: AnyNode): AnyNode | null | undefined {
  switch (node.type) {
    case "PropertyDefinition":
      return node.value;
    case "AssignmentExpression":
      return node.left.type === "MemberExpression" && node.left.object.type === "ThisExpression" ? node.right : null;
    case "CallExpression":
      return node.arguments[0]?.type === "ThisExpression" ? node.arguments[2] : null;
    default:
      return null;
  }
}
