/**
 * Installs the server of this package into the user's cache, once for each version.
 *
 *     ID.XXXXXX/   a virtual environment. Each attempt has its own, so there is no lock that a killed process could keep.
 *     ID           the path of a complete environment. It is written last, by a rename.
 */

import { spawnSync } from "node:child_process";
import * as fs from "node:fs";
import { homedir } from "node:os";
import { basename, join, resolve } from "node:path";
import { findProgram, findPrograms, readIfPresent } from "./processes.js";

const SOURCE = join(__dirname, "../python");
const PROGRAMS = process.platform === "win32" ? "Scripts" : "bin";
const SUFFIX = process.platform === "win32" ? ".exe" : "";
const PYTHONS = ["python3", "python", ...Array.from({ length: 10 }, (_, index) => `python3.${11 + index}`)];
const IS_USABLE = "import sys, venv, ensurepip; sys.exit(sys.version_info < (3, 11))";
const UNUSED_MAX_MS = 30 * 86_400_000;
const STEP_MAX_MS = 900_000;
const OUTPUT_MAX = 2_000;

/** Returns the path of the command `trinamo`. */
export function installServer(): string {
  const id = readIfPresent(join(SOURCE, "id"));
  if (!id) throw new Error("this package contains no server; pack it with `npm pack`, without --ignore-scripts");
  const { TRINAMO_CACHE, XDG_CACHE_HOME } = process.env;
  const cache = resolve(TRINAMO_CACHE || join(XDG_CACHE_HOME || join(homedir(), ".cache"), "trinamo"), "npm-servers");
  const folder = findInstalled(cache, id) ?? install(cache, id);
  try {
    for (const path of [folder, join(cache, id)]) fs.utimesSync(path, new Date(), new Date());
  } catch {
    // The cache is read-only, as in an image for CI.
  }
  return programOf(folder, "trinamo");
}

function programOf(folder: string, name: string): string {
  return join(folder, PROGRAMS, name + SUFFIX);
}

/** An environment breaks if it is moved, or if its Python is removed. */
function findInstalled(cache: string, id: string): string | undefined {
  const folder = readIfPresent(join(cache, id));
  return folder && ["python", "trinamo"].every((name) => fs.existsSync(programOf(folder, name))) ? folder : undefined;
}

function install(cache: string, id: string): string {
  const fill = findInstaller();
  const folder = createFolder(cache, id);
  process.stderr.write(`trinamo: installing the server into ${cache}; this happens only once\n`);
  try {
    const source = join(folder, "source");
    fill(folder, source);
    fs.rmSync(source, { recursive: true });
    const earlier = findInstalled(cache, id);
    if (earlier) {
      fs.rmSync(folder, { recursive: true });
      return earlier;
    }
    fs.writeFileSync(join(folder, "draft"), folder);
    fs.renameSync(join(folder, "draft"), join(cache, id));
    return folder;
  } catch (error) {
    fs.rmSync(folder, { recursive: true, force: true });
    throw error;
  }
}

/** Also removes old versions, and the remains of interrupted attempts. */
function createFolder(cache: string, id: string): string {
  try {
    fs.mkdirSync(cache, { recursive: true });
    for (const path of fs.readdirSync(cache).map((name) => join(cache, name))) {
      const usedAt = fs.statSync(path, { throwIfNoEntry: false })?.mtimeMs ?? Date.now();
      if (Date.now() - usedAt > UNUSED_MAX_MS) fs.rmSync(path, { recursive: true, force: true });
    }
    return fs.mkdtempSync(join(cache, `${id}.`));
  } catch (error) {
    throw new Error(`${(error as Error).message}; set TRINAMO_CACHE to a writable folder for the server`);
  }
}

function findInstaller(): (folder: string, source: string) => void {
  const uv = findProgram("uv");
  if (uv) {
    return (folder, source) => {
      run(uv, "venv", "--no-project", "--python", ">=3.11", folder);
      run(uv, "pip", "install", "--python", programOf(folder, "python"), copySource(source));
    };
  }
  const python = PYTHONS.flatMap(findPrograms).find((each) => spawnSync(each, ["-I", "-c", IS_USABLE]).status === 0);
  if (!python) throw new Error("the server needs uv, or Python 3.11 or newer with its module venv; install either");
  return (folder, source) => {
    run(python, "-I", "-m", "venv", folder);
    run(programOf(folder, "python"), "-I", "-m", "pip", "install", "--no-compile", "--quiet", copySource(source));
  };
}

function copySource(target: string): string {
  fs.cpSync(SOURCE, target, { recursive: true });
  fs.writeFileSync(join(target, ".gitignore"), ""); // the build leaves out what the nearest one names
  return target;
}

function run(program: string, ...args: string[]): void {
  const { status, stdout, stderr, error } = spawnSync(program, args, { encoding: "utf8", timeout: STEP_MAX_MS });
  if (status === 0) return;
  const reason = (error?.message ?? stdout + stderr).trim().slice(-OUTPUT_MAX);
  throw new Error(`${basename(program)} could not install the server:\n${reason}`);
}
