// Runs a Node.js handler in a child process, as Lambda's runtime does: `node bootstrap.cjs FILE EXPORT bundle|import`.
// bootstrap.py describes the messages.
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
const MISSING = /(?:^Cannot find (?:module|package)|ERROR: Could not resolve) ['"](.+?)['"]/;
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
const send = (/** @type {object} */ message) => toServer(`${MARK}${JSON.stringify(message)}\n`);
const reader = new Worker(READER, { eval: true, env: {}, execArgv: [] });
/** @type {{ versions: Map<string, string>, unparsed?: string, handler?: Function, call?: Call }} */
const state = { versions: new Map() };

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

/** Bundle in memory with the project's esbuild. The format is CommonJS, which is the default of SAM and CDK. */
async function importBundle() {
  const filename = `${file}.cjs`;
  const setup = (/** @type {any} */ build) =>
    build.onLoad({ filter: /./ }, (/** @type {{ path: string }} */ input) => watch(input.path));
  const { outputFiles } = await Module.createRequire(file)("esbuild").build({
    entryPoints: [file],
    outfile: filename,
    write: false,
    bundle: true,
    platform: "node",
    target: `node${process.versions.node}`,
    external: ["aws-sdk", "@aws-sdk/*"],
    nodePaths: process.env.NODE_PATH?.split(path.delimiter),
    define: { "import.meta.url": JSON.stringify(pathToFileURL(file)) },
    plugins: [{ name: "watch", setup }],
    sourcemap: "inline",
    logLevel: "silent",
  });
  /** @type {any} Only the private `_compile` applies the source map of a module that has no file. */
  const bundle = Object.assign(new Module(filename), {
    filename,
    paths: Module.createRequire(file).resolve.paths("_"),
  });
  require.cache[filename] = bundle;
  bundle._compile(outputFiles[0].text, filename);
  return bundle.exports;
}

/** @returns {Promise<Function>} */
async function loadHandler() {
  const namespace = await (loader === "bundle" ? importBundle() : import(pathToFileURL(file).href));
  // The namespace of a CommonJS file has only the exports that Node.js can see without running it.
  const found = exported.split(".").reduce((owner, name) => owner?.[name], require.cache[file]?.exports ?? namespace);
  if (typeof found === "function") return found;
  throw new TypeError(`${path.basename(file)} exports no function ${exported}; export it, or name another handler`);
}

/** The trace leaves out the error's other members, because a request ID would make each retry's trace differ. */
function failure(/** @type {any} */ error, fatal = false) {
  const missing = MISSING.exec(error?.message)?.[1];
  if (missing)
    return { error: `Cannot find ${missing}; install it with npm, correct the import, or name a built handler` };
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
  Object.keys(require.cache).forEach(watch); // the debugger does not list JSON files
  log(`${MARK}\n`);
  send(result);
}

/** The first response counts. After `callback(null, reply)`, or without a response, the call ends when Node.js is idle. */
function invoke(/** @type {Function} */ handler, /** @type {Call} */ call) {
  const deadline = performance.now() + call.timeout_s * 1000;
  let hasResponded = false;
  /** @type {(waits: () => boolean) => (error: unknown, reply?: unknown) => void} */
  const responder = (waits) => (error, reply) => {
    if (hasResponded) return;
    hasResponded = true;
    if (error != null) end(call, failure(error));
    else if (waits()) call.resultWhenIdle = () => success(reply);
    else end(call, success(reply));
  };
  const done = responder(() => false);
  const callback = responder(() => context.callbackWaitsForEmptyEventLoop);
  /** @type {Record<string, any>} */
  const context = {
    callbackWaitsForEmptyEventLoop: true,
    getRemainingTimeInMillis: () => Math.max(0, Math.floor(deadline - performance.now())),
    done,
    succeed: (/** @type {unknown} */ reply) => done(null, reply),
    fail: (/** @type {unknown} */ error) => done(error ?? new Error("the handler failed without a reason")),
  };
  for (const [name, value] of Object.entries(call.context))
    context[name.replace(/_(mb|.)/g, (_, letters) => letters.toUpperCase())] = value ?? undefined;
  try {
    const result = handler(call.event, context, callback);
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
  invoke(state.handler, call);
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
