/**
 * Notices the use of database drivers whose native code bypasses `node:fs` and `node:net`.
 *
 * For SQLite and LevelDB, each native object gets the file of the object that it comes from. Any use of another driver
 * is a side effect.
 */

import Module from "node:module";
import { packageOf } from "../callers/frames.js";
import { intercept } from "../chaos/intercept.js";
import { fieldsOf, isObject, tryRead } from "../chaos/values.js";
import * as paths from "./paths.js";
import { permit, type Use } from "./uses.js";

const WITH_FILES = /^(better-sqlite3.*|sqlite3|@vscode\/sqlite3|classic-level|leveldown|rocksdb)$/;
const OTHERS = new RegExp(
  `^(${[
    "lmdb|@lmdb/.*|node-lmdb|libsql|@libsql/.*|duckdb|@duckdb/.*|realm|@lancedb/.*|\\.prisma|@prisma/.*",
    "oracledb|libpq|odbc|msnodesqlv8|ibm_db|couchbase|@couchbase/.*|aerospike|foundationdb",
    "node-rdkafka|@confluentinc/kafka-javascript|zeromq",
  ].join("|")})$`,
);
const IN_MEMORY = /^$|^(file:)?:memory:|[?&]mode=memory\b/;
const OPENS = /^(Database|DatabaseSync|db_open)$/;
const CLOSES = /^(db_)?close$/;

/** The use that each native object stands for. */
const uses = new WeakMap<object, Use>();

export function watchDatabases(main: NodeJS.Process): void {
  const { _cache: loaded = {} } = Module as { _cache?: Record<string, NodeJS.Module> };
  for (const [file, module] of Object.entries(loaded)) if (file.endsWith(".node")) watchAddon(module, file);
  const sqlite = builtInSqlite(main);
  if (sqlite) watchExports(sqlite, "node:sqlite", true);
}

/** Jest gives each file a copy of `process`. */
export function watchAddons(owner: NodeJS.Process): void {
  intercept(owner, "dlopen", (proceed, args) => {
    const result = proceed(args);
    watchAddon(args[0] as NodeJS.Module, String(args[1]));
    return result;
  });
}

/** Node.js has no hook for the import of a built-in module. So this loads it now, without its warning. */
function builtInSqlite(main: NodeJS.Process): object | undefined {
  const undo = intercept(main, "emitWarning", () => {});
  const sqlite = tryRead(() => main.getBuiltinModule("node:sqlite"));
  undo();
  return sqlite;
}

function watchAddon({ exports }: NodeJS.Module, file: string): void {
  const driver = packageOf(file);
  if (isObject(exports) && (WITH_FILES.test(driver) || OTHERS.test(driver))) {
    watchExports(exports, driver, WITH_FILES.test(driver));
  }
}

function watchExports(exports: object, driver: string, hasFiles: boolean): void {
  const unknown: Use = { text: `uses the database driver ${driver}`, mayLock: true };
  for (const [name, value] of fieldsOf(exports)) {
    if (typeof value !== "function") continue;
    const methods = fieldsOf(value.prototype ?? {}).filter(
      ([key, each]) => key !== "constructor" && typeof each === "function",
    );
    for (const [key] of methods) watch(value.prototype, key, unknown);
    // A function without a database only sets up the driver.
    watch(exports, name, hasFiles ? undefined : unknown);
  }
}

function watch(owner: object, name: string, fallback: Use | undefined): void {
  intercept(owner, name, (proceed, args, self) => {
    const file = OPENS.test(name) ? args.find((each) => !isObject(each) || paths.absolutePath(each)) : undefined;
    const known = [self, ...args].map((each) => uses.get(each as object)).find(Boolean);
    const use = file === undefined ? (known ?? fallback) : useOf(file);
    if (use) permit({ ...use, closes: CLOSES.test(name) && use !== fallback });
    const result = proceed(args);
    const opened = name === "db_open" ? args[0] : result; // LevelDB fills a context that it has returned earlier
    if (use && isObject(opened)) uses.set(opened, use);
    return result;
  });
}

function useOf(file: unknown): Use {
  const path = paths.absolutePath(file);
  if (!path || IN_MEMORY.test(String(file)))
    return { text: "uses a database in memory", isTemporary: true, mayLock: true };
  const real = paths.followed(path);
  const text = `uses the database ${paths.shown(real)}`;
  return { text, isTemporary: paths.isTemporary(real), mayLock: true, writes: real };
}
