// Runs a Node.js handler in a child process, as Lambda's runtime does: `node bootstrap.cjs FILE EXPORT bundle|import`.
// bootstrap.py describes the messages. Only the server may start this script, because it kills its process group.
"use strict";
const { statSync } = require("node:fs");
const { Session } = require("node:inspector");
const Module = require("node:module");
const path = require("node:path");
const { fileURLToPath, pathToFileURL } = require("node:url");
const { inspect } = require("node:util");
const { Worker } = require("node:worker_threads");

/** @typedef {{ event: object, context: object, timeout_s: number, resultWhenIdle: () => object }} Call */

const MARK = "\0trinamo\0";
const REPLY_BYTES_MAX = 6 << 20; // Lambda's limit
const TRACE_MAX = 20_000; // characters
const PART_BYTES = 500; // POSIX never mixes a write of up to 512 bytes with the output of another thread
const MISSING = /^(?:Cannot find \w+|Could not resolve) ['"](.+?)['"](?: imported from (.*))?/;
// A thread reads the calls, so that even a handler in an endless loop ends with the server. ID 0 is the process group.
const READER = `
  let line = "";
  new (require("node:net").Socket)({ fd: 0, writable: false }).setEncoding("utf8").on("data", (text) => {
    line += text;
    if (!text.endsWith("\\n")) return;
    require("node:worker_threads").parentPort.postMessage(line);
    line = "";
  }).on("close", () => process.kill(0, "SIGKILL"));`;

const [file = "", exported = "", loader] = process.argv.splice(2);
const toServer = process.stdout.write.bind(process.stdout);
const log = process.stderr.write.bind(process.stderr);
const reader = new Worker(READER, { eval: true, env: {}, execArgv: [] });
/** @type {{ versions: Map<string, string>, unparsed?: string, handler?: Function, call?: Call }} */
const state = { versions: new Map() };

function send(/** @type {object} */ message) {
  const text = Buffer.from(JSON.stringify(message)).toString("latin1");
  for (let end = PART_BYTES; end < text.length + PART_BYTES; end += PART_BYTES)
    toServer(`${MARK}${text.slice(end - PART_BYTES, end)}${end < text.length ? "+" : ""}\n`, "latin1");
}

function versionOf(/** @type {string} */ source) {
  const status = statSync(source, { throwIfNoEntry: false });
  return `${status?.mtimeMs} ${status?.size}`;
}

function watch(/** @type {string} */ source) {
  if (!source.includes("node_modules") && !state.versions.has(source)) state.versions.set(source, versionOf(source));
}

/** Only the debugger lists ES modules in every release of Node.js, and names one that has a syntax error. */
function watchImports() {
  const session = new Session();
  session.connect();
  session.on("inspectorNotification", (/** @type {{ method: string, params: any }} */ { method, params }) => {
    if (!params.url?.startsWith("file:")) return;
    watch(fileURLToPath(params.url));
    if (method === "Debugger.scriptFailedToParse") state.unparsed = fileURLToPath(params.url);
  });
  session.post("Debugger.enable", { maxScriptsCacheSize: 0 });
  session.post("Debugger.setSkipAllPauses", { skip: true });
}

/** A plugin for esbuild. SDKs are large, so they stay outside the bundle, at the path where their importer finds them. */
function setup(/** @type {any} */ build) {
  build.onLoad({ filter: /./ }, (/** @type {{ path: string }} */ input) => watch(input.path));
  build.onResolve({ filter: /^@?aws-sdk(\/|$)/ }, (/** @type {{ path: string, importer: string }} */ input) => {
    try {
      return { path: Module.createRequire(input.importer).resolve(input.path), external: true };
    } catch {
      return { external: true }; // it fails only if the handler loads it
    }
  });
}

/** Bundle in memory with the project's esbuild. The format is CommonJS, which is the default of SAM and CDK. */
async function importBundle() {
  const filename = `${file}.cjs`;
  const paths = Module.createRequire(file).resolve.paths("any") ?? [];
  for (const packages of paths) watch(path.join(packages, "../tsconfig.json"));
  const meta = { url: pathToFileURL(file), filename: file, dirname: path.dirname(file) };
  const { outputFiles } = await Module.createRequire(file)("esbuild").build({
    entryPoints: [file],
    outfile: filename,
    write: false,
    bundle: true,
    platform: "node",
    target: `node${process.versions.node}`,
    nodePaths: process.env.NODE_PATH?.split(path.delimiter),
    define: { "import.meta": JSON.stringify(meta) },
    plugins: [{ name: "trinamo", setup }],
    sourcemap: "inline",
    logLevel: "silent",
  });
  /** @type {any} Only the private `_compile` applies the source map of a module that has no file. */
  const bundle = Object.assign(new Module(filename, module), { filename, paths });
  require.cache[filename] = bundle;
  bundle._compile(outputFiles[0].text, filename);
  return bundle.exports;
}

function importFile() {
  try {
    if (!file.endsWith(".mjs")) return require(file);
  } catch (/** @type {any} */ error) {
    if (!/^ERR_REQUIRE_(ESM|ASYNC_MODULE)$/.test(error?.code)) throw error;
  }
  return import(pathToFileURL(file).href);
}

async function loadHandler() {
  const members = await (loader === "bundle" ? importBundle() : importFile());
  Object.keys(require.cache).forEach(watch); // the debugger does not list JSON files
  const found = exported.split(".").reduce((owner, name) => owner?.[name], members);
  if (typeof found === "function") return found;
  throw new TypeError(`${path.basename(file)} exports no function ${exported}; export it, or name another handler`);
}

/** Return one line if an import is missing, or if esbuild has rejected the code. */
function importProblem(/** @type {any} */ error) {
  const { text, location } = (error?.warnings && error.errors?.[0]) || {};
  if (!location && !/MODULE_NOT_FOUND$/.test(error?.code)) return undefined;
  const missing = MISSING.exec(text ?? error.message);
  if (!missing) return location && `${location.file}:${location.line}: ${text}; fix that, or name a built handler`;
  const source = location?.file ?? missing[2] ?? error.requireStack?.[0] ?? file;
  const importer = path.basename(source.replace(`${file}.cjs`, file));
  return `Cannot find ${missing[1]} from ${importer}; install it with npm, correct the import, or name a built handler`;
}

/** The trace leaves out the error's other members, because a request ID would make each retry's trace differ. */
function failure(/** @type {any} */ error, fatal = false) {
  if (importProblem(error)) return { error: importProblem(error) };
  const summary = error instanceof Error ? String(error) : inspect(error);
  const stack = `${error?.stack ?? summary}${error?.cause ? `\nCaused by ${error.cause.stack ?? inspect(error.cause)}` : ""}`;
  const lines = stack.split("\n").filter((line) => !line.includes(__dirname) && !/^ +at .*\bnode:/.test(line));
  if (error instanceof SyntaxError && lines.length === 1 && state.unparsed) lines.push(`    at ${state.unparsed}`);
  return { error: summary.slice(0, TRACE_MAX), trace: lines.join("\n").slice(0, TRACE_MAX), fatal };
}

function success(/** @type {unknown} */ reply) {
  try {
    const text = JSON.stringify(reply) ?? "null";
    if (Buffer.byteLength(text) > REPLY_BYTES_MAX) throw new RangeError("the handler's reply is larger than 6 MB");
    return { reply: JSON.parse(text) };
  } catch (error) {
    return failure(error);
  }
}

function end(/** @type {Call} */ call, /** @type {object} */ result) {
  if (call !== state.call) return;
  delete state.call;
  reader.ref();
  Object.keys(require.cache).forEach(watch);
  log(`${MARK}\n`);
  send(result);
}

/** The first response counts. After `callback(null, reply)`, or without a response, the call ends when Node.js is idle. */
function invoke(/** @type {Function} */ handler, /** @type {Call} */ call) {
  const deadline = performance.now() + call.timeout_s * 1000;
  let hasResponded = false;
  /** @type {(isCallback: boolean, error: unknown, reply?: unknown) => void} */
  const respond = (isCallback, error, reply) => {
    if (hasResponded) return;
    hasResponded = true;
    if (error != null) end(call, failure(error));
    else if (isCallback && context.callbackWaitsForEmptyEventLoop) call.resultWhenIdle = () => success(reply);
    else setImmediate(end, call, success(reply)); // Node.js first reports the rejections that nothing has handled
  };
  /** @type {Record<string, any>} */
  const context = {
    callbackWaitsForEmptyEventLoop: true,
    getRemainingTimeInMillis: () => Math.max(0, Math.floor(deadline - performance.now())),
    done: respond.bind(null, false),
    succeed: respond.bind(null, false, null),
    fail: (/** @type {unknown} */ error) => respond(false, error ?? new Error("the handler failed without a reason")),
  };
  for (const [name, value] of Object.entries(call.context))
    context[name.replace(/_(mb|.)/g, (_, letters) => letters.toUpperCase())] = value ?? undefined;
  try {
    const result = handler(call.event, context, respond.bind(null, true));
    if (typeof result?.then === "function") result.then(context.succeed, context.fail);
    else if (!hasResponded) call.resultWhenIdle = () => success(null);
  } catch (error) {
    context.fail(error);
  }
}

/** An uncaught error ends the process. So does a failed import, because Node.js would not try it again. */
function crash(/** @type {unknown} */ error) {
  if (state.call) return end(state.call, failure(error, true));
  log(`Uncaught after the end of a call: ${inspect(error)}\n`);
  process.exit(1);
}

async function receive(/** @type {string} */ line) {
  const [changed] = [...state.versions].find(([source, version]) => versionOf(source) !== version) ?? [];
  if (changed) return void send({ changed });
  const call = { ...JSON.parse(line), resultWhenIdle: () => failure(new Error("a promise never settled"), true) };
  state.call = call;
  reader.unref();
  state.handler ??= await loadHandler();
  if (call !== state.call) return; // an uncaught error of the import has ended the call
  send({ started: true });
  invoke(/** @type {Function} */ (state.handler), call);
}

// Otherwise Node.js would queue output without a bound, and lose it at an exit or a timeout.
for (const stream of [process.stdout, process.stderr]) Reflect.get(stream, "_handle").setBlocking(true);
process.stdout.write = log;
process.setSourceMapsEnabled(true);
process.on("SIGINT", () => {}); // on Windows, Ctrl-C reaches every process of the console
process.on("uncaughtException", crash);
process.on("beforeExit", () => state.call && end(state.call, state.call.resultWhenIdle()));
reader.on("message", (line) => receive(line).catch(crash));
watchImports();
