// What the console must know about a PartiQL statement: whether it reads, from where, and which attributes.

// The tokens of trinamo/partiql/tokens.py, as far as they matter here.
const TOKEN = /--[^\r\n]*|\/\*.*?\*\/|[A-Za-z_$][\w$]*|"(?:[^"]|"")*"|'(?:[^']|'')*'|[^ \t\r\n]/gs;

const tokensOf = (statement) => (statement.match(TOKEN) ?? []).filter((token) => !/^(--|\/\*)/.test(token));
const nameOf = (token = "") => (token.startsWith('"') ? token.slice(1, -1).replaceAll('""', '"') : token);

export const isSelect = (statement) => tokensOf(statement)[0]?.toUpperCase() === "SELECT";

// Returns the `table` and any `index` of a SELECT that the server has accepted. `paths` has the tokens of each selected path,
// and is null for SELECT *.
export function readSelect(statement) {
  const tokens = tokensOf(statement);
  const from = tokens.findIndex((token, at) => token.toUpperCase() === "FROM" && tokens[at - 1] !== ".");
  const paths = [[]];
  for (const token of tokens.slice(1, from)) {
    if (token === ",") paths.push([]);
    else paths.at(-1).push(token.startsWith("'") ? token.slice(1, -1).replaceAll("''", "'") : nameOf(token));
  }
  return {
    table: nameOf(tokens[from + 1]),
    index: tokens[from + 2] === "." ? nameOf(tokens[from + 3]) : undefined,
    paths: from === 2 && tokens[1] === "*" ? null : paths,
  };
}
