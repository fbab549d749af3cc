// Writes the tables of a preset's configuration as JSON: node evaluate_preset.cjs CONFIGURATION RESULT. See presets.py.

const { readFileSync, writeFileSync } = require("node:fs");
const { createRequire } = require("node:module");
const { pathToFileURL } = require("node:url");

const [, , path, result] = process.argv;
const requireOfProject = createRequire(path);

function load() {
  const isTypeScript = /\.[cm]?ts$/.test(path);
  // TypeScript takes long to load, so a JavaScript configuration pays for it only if it requires such a file.
  if (isTypeScript ? findTypeScript() : isInstalled("typescript")) {
    for (const suffix of [".ts", ".cts", ".mts"]) {
      const ofNode = require.extensions[suffix] ?? require.extensions[".js"];
      require.extensions[suffix] = (module, file) => (findTypeScript() ? compile : ofNode)(module, file);
    }
    if (isTypeScript) return require(path);
  }
  return import(pathToFileURL(path)); // Node.js reads TypeScript itself
}

function compile(module, file) {
  const compilerOptions = { module: "commonjs", target: "es2020", esModuleInterop: true };
  module._compile(findTypeScript().transpileModule(readFileSync(file, "utf8"), { compilerOptions }).outputText, file);
}

function isInstalled(name) {
  try {
    return requireOfProject.resolve(name);
  } catch {
    return undefined;
  }
}

function findTypeScript() {
  try {
    const found = requireOfProject("typescript");
    return found.transpileModule && found;
  } catch {
    return undefined;
  }
}

const resolved = (value) => (typeof value === "function" ? value() : value);

/** Returns the attribute value for what JSON cannot express. */
function typed(value) {
  if (typeof value === "bigint") return { N: String(value) };
  if (typeof value === "number" && !Number.isFinite(value)) throw new Error(`${value} is not a valid number`);
  if (value instanceof Uint8Array || value instanceof ArrayBuffer) return { B: Buffer.from(value).toString("base64") };
  if (!(value instanceof Set)) return undefined;
  const members = [...value];
  if (members.every((each) => typeof each === "string")) return { SS: members };
  return typed(members[0])?.B ? { BS: members.map((each) => typed(each).B) } : { NS: members.map(String) };
}

function replacer(name, value) {
  const $typed = typed(this[name]);
  if ($typed) return { $typed };
  return value instanceof Map ? Object.fromEntries(value) : value;
}

async function evaluate() {
  const loaded = await load();
  const configuration = await resolved(loaded.default?.default ?? loaded.default ?? loaded);
  return JSON.stringify({ tables: (await resolved(configuration?.tables)) ?? [] }, replacer);
}

evaluate()
  .catch((error) => JSON.stringify({ error: String(error) }))
  .then((text) => {
    writeFileSync(result, text);
    process.exit(); // the configuration may have left timers or connections
  });
