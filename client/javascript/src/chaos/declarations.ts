/** Lists the names that a module declares at its top level, and the modules that it imports. */

import type { AnyNode, BlockStatement, Pattern, Program, VariableDeclaration } from "acorn";
import { isFunction, nodesIn } from "./syntax.js";

export interface Declaration {
  name: string;
  isDestructured: boolean;
  /** Whether its value comes from an import that is not relative, as in `const db = require("db").connect()`. */
  isFromPackage: boolean;
}

const LOADERS = ["require", "__vite_ssr_import__", "__vite_ssr_dynamic_import__"];

export function declarationsIn(scope: Program | BlockStatement): Declaration[] {
  const hoisted = nodesIn(scope, (node) => !isFunction(node) && node.type !== "ClassBody").filter(
    (node) => node.type === "VariableDeclaration" && node.kind === "var",
  );
  const declared = [...scope.body.map(withoutExport), ...hoisted].flatMap(declaredBy);
  return [...new Map(declared.map((each) => [each.name, each])).values()];
}

export function withoutExport(statement: AnyNode): AnyNode {
  const isExport = statement.type === "ExportNamedDeclaration" || statement.type === "ExportDefaultDeclaration";
  return (isExport && (statement.declaration as AnyNode)) || statement;
}

export function importsIn(root: AnyNode, enters?: (node: AnyNode) => boolean): string[] {
  const specifiers = nodesIn(root, enters).map(specifierOf);
  return specifiers.flatMap((each) => (each?.type === "Literal" ? [String(each.value)] : []));
}

function specifierOf(node: AnyNode): AnyNode | null | undefined {
  if ("source" in node) return node.source;
  const isLoad =
    node.type === "CallExpression" && node.callee.type === "Identifier" && LOADERS.includes(node.callee.name);
  return isLoad ? node.arguments[0] : undefined;
}

function declaredBy(node: AnyNode): Declaration[] {
  if (node.type === "VariableDeclaration") return variablesOf(node);
  const isNamed = node.type === "FunctionDeclaration" || node.type === "ClassDeclaration";
  return isNamed && node.id ? [{ name: node.id.name, isDestructured: false, isFromPackage: false }] : [];
}

function variablesOf({ declarations }: VariableDeclaration): Declaration[] {
  const isBorrowed = (node: AnyNode) => !isFunction(node) && !["ObjectExpression", "ClassBody"].includes(node.type);
  return declarations.flatMap(({ id, init }) => {
    const isFromPackage = !!init && importsIn(init, isBorrowed).some((each) => !each.startsWith("."));
    return namesIn(id).map((name) => ({ name, isDestructured: id.type !== "Identifier", isFromPackage }));
  });
}

function namesIn(pattern: Pattern | null): string[] {
  switch (pattern?.type) {
    case "Identifier":
      return [pattern.name];
    case "ObjectPattern":
      return pattern.properties.flatMap((each) => namesIn(each.type === "Property" ? each.value : each));
    case "ArrayPattern":
      return pattern.elements.flatMap(namesIn);
    case "AssignmentPattern":
      return namesIn(pattern.left);
    case "RestElement":
      return namesIn(pattern.argument);
    default:
      return [];
  }
}
