/**
 * Installs the server of this package into the user's cache, once for each version.
 *
 *     ID.XXXXXX/   a virtual environment. Each attempt has its own, so there is no lock that a killed process could keep.
 *     ID           the path of a complete environment. It is written last, by a rename.
 *
 * An environment with a Python that is too new for RocksDB has the ID `ID-portable`. It is used until an older Python is installed.
 */

import { spawnSync } from "node:child_process";
import * as fs from "node:fs";
import { homedir } from "node:os";
import { basename, join, resolve } from "node:path";
import { findProgram, findPrograms, readIfPresent } from "./processes.js";

const SOURCE = join(__dirname, "../python");
const PROGRAMS = process.platform === "win32" ? "Scripts" : "bin";
const SUFFIX = process.platform === "win32" ? ".exe" : "";
const PYTHONS = ["python3", "python", ...Array.from({ length: 10 }, (_, index) => `python3.${14 + index}`)];
const ALL_WHEELS = ">=3.14,<3.15"; // as for rocksdict in pyproject.toml
const PYTHONS_WITH_ALL_WHEELS = ["python3.14"];
const IS_USABLE = "import sys, venv, ensurepip; sys.exit(sys.version_info < (3, 14))";
const HAS_ALL_WHEELS = "import sys, venv, ensurepip; sys.exit(sys.version_info[:2] != (3, 14))";
const UNUSED_MAX_MS = 30 * 86_400_000;
const STEP_MAX_MS = 900_000;
const OUTPUT_MAX = 2_000;

/** `link` is the file that has the path of `folder`. */
interface Installed {
  folder: string;
  link: string;
}

/** Returns the path of the command `trinamo`. */
export function installServer(): string {
  const id = readIfPresent(join(SOURCE, "id"));
  if (!id) throw new Error("this package contains no server; pack it with `npm pack`, without --ignore-scripts");
  const { TRINAMO_CACHE, XDG_CACHE_HOME } = process.env;
  const cache = resolve(TRINAMO_CACHE || join(XDG_CACHE_HOME || join(homedir(), ".cache"), "trinamo"), "npm-servers");
  const { folder, link } = findInstalled(cache, id) ?? findPortable(cache, id) ?? install(cache, id);
  try {
    for (const path of [folder, link]) fs.utimesSync(path, new Date(), new Date());
  } catch {
    // The cache is read-only, as in an image for CI.
  }
  return programOf(folder, "trinamo");
}

function programOf(folder: string, name: string): string {
  return join(folder, PROGRAMS, name + SUFFIX);
}

/** An environment breaks if it is moved, or if its Python is removed. */
function findInstalled(cache: string, id: string): Installed | undefined {
  const link = join(cache, id);
  const folder = readIfPresent(link);
  const isComplete = folder && ["python", "trinamo"].every((name) => fs.existsSync(programOf(folder, name)));
  return isComplete ? { folder, link } : undefined;
}

/** Only names with a version are tried, so that a usual start runs no Python. */
function findPortable(cache: string, id: string): Installed | undefined {
  const installed = findInstalled(cache, `${id}-portable`);
  return installed && !findPython(PYTHONS_WITH_ALL_WHEELS, HAS_ALL_WHEELS) ? installed : undefined;
}

function findPython(names: string[], check: string): string | undefined {
  return names.flatMap(findPrograms).find((each) => spawnSync(each, ["-I", "-c", check]).status === 0);
}

function install(cache: string, id: string): Installed {
  const fill = findInstaller();
  const folder = createFolder(cache, id);
  process.stderr.write(`trinamo: installing the server into ${cache}; this happens only once\n`);
  try {
    const source = join(folder, "source");
    const name = fill(folder, source) ? id : `${id}-portable`;
    fs.rmSync(source, { recursive: true });
    const earlier = findInstalled(cache, name);
    if (earlier) {
      fs.rmSync(folder, { recursive: true });
      return earlier;
    }
    fs.writeFileSync(join(folder, "draft"), folder);
    fs.renameSync(join(folder, "draft"), join(cache, name));
    return { folder, link: join(cache, name) };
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

/** The installer returns whether its Python has all wheels. */
function findInstaller(): (folder: string, source: string) => boolean {
  const uv = findProgram("uv");
  const preferred = findPython(PYTHONS, HAS_ALL_WHEELS);
  if (uv) {
    return (folder, source) => {
      const hasAllWheels = createWithUv(uv, folder, preferred);
      run(uv, "pip", "install", "--python", programOf(folder, "python"), copySource(source));
      return hasAllWheels;
    };
  }
  const python = preferred ?? findPython(PYTHONS, IS_USABLE);
  if (!python) throw new Error("the server needs uv, or Python 3.14 or newer with its module venv; install either");
  return (folder, source) => {
    run(python, "-I", "-m", "venv", folder);
    run(programOf(folder, "python"), "-I", "-m", "pip", "install", "--no-compile", "--quiet", copySource(source));
    return preferred !== undefined;
  };
}

/** Returns whether the Python of the new environment has all wheels. */
function createWithUv(uv: string, folder: string, preferred: string | undefined): boolean {
  try {
    run(uv, "venv", "--no-project", "--python", preferred ?? ALL_WHEELS, folder);
    return true;
  } catch (error) {
    if (preferred) throw error;
    run(uv, "venv", "--no-project", "--python", ">=3.14", folder); // uv has no such Python, and could not download one
    return false;
  }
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
