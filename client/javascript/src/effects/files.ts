/** Notices changes to files: by the functions of `node:fs` in all three styles, by file handles and by streams. */

import fs from "node:fs";
import type { FileHandle } from "node:fs/promises";
import { type Callable, intercept } from "../chaos/intercept.js";
import { isDropped, SINK } from "./logs.js";
import * as paths from "./paths.js";
import { claimScratch, noteExistingFolder, noteRead } from "./scratch.js";
import { notice, permit, type Use } from "./uses.js";

/** For each function, what it does to the files that its first arguments name. */
const CHANGES: Record<string, (string | null)[]> = {
  ...forAll("writeFile appendFile write writev truncate ftruncate", ["writes to"]),
  ...forAll("chmod fchmod lchmod chown fchown lchown utimes futimes lutimes", ["changes"]),
  ...forAll("rm rmdir unlink", ["deletes"]),
  ...forAll("copyFile cp", [null, "writes to"]),
  ...forAll("link symlink", [null, "creates"]),
  rename: ["moves", "replaces"],
};
const FOLLOWING_LINKS = ["writes to", "changes"];
const CREATING = ["writes to", "replaces"];
const REPLACING = ["writeFile", "copyFile", "rename"];
const WRITING = ["open", "writeFile", "appendFile", "write", "writev"];
const HANDLE_METHODS = ["write", "writev", "writeFile", "appendFile", "truncate", "chmod", "chown", "utimes"];
const DEVICE = /^(\/dev\/(null|stdout|stderr|tty|fd\/[12])|\\\\\.\\nul)$/;
const LOG = /\.log(\.[\d-]+)?$/;
const { O_WRONLY, O_RDWR, O_CREAT, O_TRUNC, O_APPEND, O_EXCL } = fs.constants;
const { openSync } = fs;
let sinkDescriptor: number | undefined;
let isInWatchedCall = false;
const judgedJobs = new WeakSet<object>();

/** What a write does to the content that a file has. */
type Mode = "appends" | "replaces" | "edits";

/** What a write to each open descriptor is. It is undefined for output. */
const descriptors = new Map<unknown, Use | undefined>([
  [1, undefined],
  [2, undefined],
]);

export function watchFiles(): void {
  for (const [name, verbs] of Object.entries(CHANGES)) {
    watch(name, (args) =>
      verbs.map((verb, at) => (verb ? changeOf(verb, args[at], modeOfCall(name, args[2])) : undefined)),
    );
  }
  watch("open", ([path, flags]) => [openingOf(path, flags)], onOpened);
  watch("readFile", ([path]) => [openingOf(path, "r")]);
  watch("mkdir", ([path]) => [folderCreationOf(path)]);
  for (const name of ["mkdtemp", "mkdtempDisposable"]) watch(name, ([prefix]) => [mkdtempOf(prefix)], onMkdtemp);
  for (const name of ["write", "end"]) intercept(fs.WriteStream.prototype, name, beforeStreamWrite);
  // The class of handles is not exported, and one may be open already.
  fs.promises.open(__filename).then(
    (handle) => handle.close(),
    () => {},
  );
}

/** Watches the functions of Node's binding "fs" that open a file without a call of `fs.open`, or create a folder. */
export function watchFileBinding(binding: object): void {
  const uses: Record<string, (args: unknown[]) => Use | undefined> = {
    readFileUtf8: ([path, flags]) => openingOf(path, flags),
    writeFileUtf8: ([path, , flags]) => openingOf(path, flags),
    openFileHandle: ([path, flags]) => openingOf(path, flags),
    ReadFileJob: ([path, flags]) => openingOf(path, flags),
    WriteFileJob: ([path, flags]) => openingOf(path, flags),
    mkdir: ([path]) => folderCreationOf(path),
  };
  // The callback form of `writeFile` has kept the class of its job, so its path stays unknown.
  intercept(Reflect.get(binding, "WriteFileJob")?.prototype ?? {}, "run", (proceed, args, job) => {
    const isJudged = isInWatchedCall || judgedJobs.has(job as object);
    return (isJudged ? undefined : notice({ text: "writes to a file" })) ?? proceed(args);
  });
  for (const [name, useOf] of Object.entries(uses)) {
    intercept(binding, name, (proceed, args) => {
      const use = useOf(args);
      if (isDropped(use) && name === "mkdir") return undefined;
      if (use && !isDropped(use)) permit(use);
      const result = proceed(isDropped(use) ? [SINK, ...args.slice(1)] : args);
      if (name === "WriteFileJob") judgedJobs.add(result as object);
      return result;
    });
  }
}

/** `onDone` gets the result of a call that has succeeded. */
function watch(
  name: string,
  usesOf: (args: unknown[]) => (Use | undefined)[],
  onDone?: (result: unknown, args: unknown[]) => void,
): void {
  /** Returns the arguments to go on with, an error, or nothing if the call is to have no effect. */
  const judge = (args: unknown[]): { error?: Error | undefined; permitted?: unknown[] } => {
    const uses = usesOf(args);
    if (uses.some(isDropped)) return WRITING.includes(name) ? { permitted: [sinkFor(args[0]), ...args.slice(1)] } : {};
    const error = uses.map((use) => use && notice(use)).find(Boolean);
    return error ? { error } : { permitted: args };
  };
  const finish = (result: unknown, args: unknown[]) => {
    onDone?.(result, args);
    return result;
  };
  intercept(fs, `${name}Sync`, (proceed, args) => {
    const { error, permitted } = judge(args);
    if (error) throw error;
    return permitted && finish(proceed(permitted), permitted);
  });
  intercept(fs, name, (proceed, args) => {
    const callback = args.findLast((each) => typeof each === "function") as Callable | undefined;
    if (!callback) return proceed(args); // Node.js rejects the call
    const { error, permitted } = judge(args);
    if (!permitted) return void Promise.resolve(error ?? null).then(callback);
    const done = (failure: unknown, result: unknown) =>
      failure ? callback(failure) : callback(failure, finish(result, permitted));
    isInWatchedCall = true;
    try {
      return proceed(onDone ? permitted.map((each) => (each === callback ? done : each)) : permitted);
    } finally {
      isInWatchedCall = false;
    }
  });
  intercept(fs.promises, name, (proceed, args) => {
    const { error, permitted } = judge(args);
    if (!permitted) return error ? Promise.reject(error) : Promise.resolve();
    const pending = proceed(permitted) as Promise<unknown>;
    return onDone ? pending.then((result) => finish(result, permitted)) : pending;
  });
}

function sinkFor(file: unknown): unknown {
  if (typeof file !== "number") return SINK;
  sinkDescriptor ??= openSync(SINK, "a");
  descriptors.set(sinkDescriptor, undefined);
  return sinkDescriptor;
}

/** `file` is a path, a descriptor or a handle. */
function changeOf(verb: string, file: unknown, mode: Mode = "edits"): Use | undefined {
  const isAppend = mode === "appends";
  const descriptor = (file as FileHandle | undefined)?.fd ?? file;
  if (descriptors.has(descriptor)) return descriptors.get(descriptor);
  if (typeof descriptor === "number") return descriptor < 0 ? undefined : { text: `${verb} an open file` };
  const path = paths.absolutePath(file);
  if (!path || (verb === "writes to" && (DEVICE.test(path) || path === SINK))) return undefined;
  const real = FOLLOWING_LINKS.includes(verb) ? paths.followed(path) : paths.withFollowedFolder(path);
  const isLog = verb === "writes to" && LOG.test(path) && !paths.isTemporary(real);
  if (CREATING.includes(verb) && !isAppend && !isLog) claimScratch(real, mode === "replaces");
  const [isTemporary, mayLock] = [paths.isTemporary(real), path.endsWith(".lock")];
  if (isTemporary && !mayLock) return undefined;
  const change = verb === "deletes" ? { deletes: real } : { writes: real };
  return { text: `${verb} ${paths.shown(real)}`, isTemporary, isLog, mayLock, ...change };
}

function modeOfCall(name: string, options: unknown): Mode {
  const flag = (options as { flag?: unknown } | undefined)?.flag;
  if (flag) return modeOfFlags(flag);
  if (name === "appendFile") return "appends";
  return REPLACING.includes(name) ? "replaces" : "edits";
}

function modeOfFlags(flags: unknown): Mode {
  if (hasFlag(flags, /x/, O_EXCL)) return "edits"; // it fails if the file exists
  if (hasFlag(flags, /a/, O_APPEND)) return "appends";
  return hasFlag(flags, /w/, O_TRUNC) ? "replaces" : "edits";
}

function hasFlag(flags: unknown, letters: RegExp, bits: number): boolean {
  return typeof flags === "number" ? (flags & bits) !== 0 : typeof flags === "string" && letters.test(flags);
}

function openingOf(path: unknown, flags: unknown): Use | undefined {
  if (!hasFlag(flags, /[wa+]/, O_WRONLY | O_RDWR | O_CREAT | O_TRUNC)) return void noteRead(path);
  return changeOf("writes to", path, modeOfFlags(flags));
}

function folderCreationOf(given: unknown): Use | undefined {
  const path = paths.absolutePath(given);
  if (!path) return undefined;
  const created = paths.outermostMissing(path);
  if (!created) return void noteExistingFolder(path);
  claimScratch(created, false);
  return changeOf("creates", path);
}

function mkdtempOf(prefix: unknown): Use | undefined {
  const path = paths.absolutePath(typeof prefix === "string" ? `${prefix}XXXXXX` : prefix);
  return !path || paths.isBelowSystemFolder(path) ? undefined : changeOf("creates", path);
}

function onMkdtemp(result: unknown): void {
  const path = paths.absolutePath((result as { path?: string } | undefined)?.path ?? result);
  if (path && paths.isBelowSystemFolder(path)) paths.addTemporary(path);
}

function onOpened(result: unknown, [path, flags]: unknown[]): void {
  const handle = typeof result === "object" ? (result as FileHandle | null) : null;
  if (handle) watchHandles(Object.getPrototypeOf(handle));
  const descriptor = handle?.fd ?? result;
  const isWritable = hasFlag(flags, /[wa+]/, O_WRONLY | O_RDWR);
  if (isWritable) descriptors.set(descriptor, changeOf("writes to", path, modeOfFlags(flags)));
  else descriptors.delete(descriptor);
}

const watchedPrototypes = new WeakSet<object>();

function watchHandles(prototype: object): void {
  if (watchedPrototypes.has(prototype)) return;
  watchedPrototypes.add(prototype);
  for (const name of HANDLE_METHODS) {
    intercept(prototype, name, (proceed, args, handle) => {
      const use = changeOf("writes to", handle);
      if (isDropped(use)) return Promise.resolve({ bytesWritten: 0 });
      const error = use && notice(use);
      return error ? Promise.reject(error) : proceed(args);
    });
  }
}

/** A stream would keep the data in its buffer, and write it later. */
function beforeStreamWrite(proceed: (args: unknown[]) => unknown, args: unknown[], self: unknown): unknown {
  const { fd, path, flags } = self as { fd?: number | null; path?: unknown; flags?: unknown };
  const hasData = args[0] !== undefined && typeof args[0] !== "function";
  const file = path === undefined || descriptors.has(fd) ? fd : undefined;
  const use = hasData && (file === undefined ? openingOf(path, flags) : changeOf("writes to", file));
  if (use && !isDropped(use)) permit(use); // a log is dropped when the stream writes
  return proceed(args);
}

function forAll<T>(names: string, value: T): Record<string, T> {
  return Object.fromEntries(names.split(" ").map((name) => [name, value]));
}
