/**
 * Keeps the developer's credentials from child processes. A child without `env` gets the test file's `process.env`, with the
 * sandbox. A child with its own `env` gets no endpoint, because it may have its own mock. But it finds none of AWS's files.
 * Every child gets the run's mark.
 */

import childProcess from "node:child_process";
import { devNull } from "node:os";
import { dirname } from "node:path";
import { runInThisContext } from "node:vm";
import { appId } from "./mark.js";
import { patch, shared } from "./shared.js";

const PACKAGE = dirname(__dirname);
const WITHOUT_CREDENTIALS = {
  AWS_CONFIG_FILE: devNull,
  AWS_SHARED_CREDENTIALS_FILE: devNull,
  AWS_CREDENTIAL_PROFILES_FILE: devNull, // of SDK v1 for Java
  AWS_SDK_LOAD_CONFIG: "1", // or SDK v2 for JavaScript ignores the variables above
  AWS_EC2_METADATA_DISABLED: "true",
};

/** Jest gives each file a copy of `process`, but a child inherits the environment of the real one. */
const real: NodeJS.Process = runInThisContext("process");

type Spawn = (...args: unknown[]) => unknown;
type Environment = NodeJS.ProcessEnv;

/** `onStart` is called for each child. */
export function guardChildren(onStart: () => void): void {
  const guard = (owner: object, name: string, guarded: (args: unknown[]) => unknown[]) =>
    patch(owner as Record<string, Spawn>, name, (original) => {
      const apply = (target: Spawn, self: unknown, args: unknown[]) => {
        onStart();
        return Reflect.apply(target, self, guarded(args));
      };
      return typeof original === "function" ? new Proxy(original, { apply }) : original;
    });
  for (const name of ["spawnSync", "execSync", "execFileSync"]) guard(childProcess, name, synchronous);
  guard(childProcess.ChildProcess?.prototype ?? {}, "spawn", asynchronous); // the module may be a mock
}

function synchronous(args: unknown[]): unknown[] {
  const [file, ...rest] = args.filter((each) => each != null);
  const words = rest.filter(Array.isArray);
  const [options = {}] = rest.filter((each) => !Array.isArray(each)) as { env?: Environment }[];
  const env = typeof options === "object" && environmentOf([file, ...words.flat()], options.env);
  return env ? [file, ...words, { ...options, env }] : args;
}

/** All asynchronous functions end in this method. They have put the real environment in place of a missing one. */
function asynchronous(args: unknown[]): unknown[] {
  const options = (args[0] ?? {}) as { args?: string[]; envPairs?: string[] };
  const given: Environment = Object.fromEntries((options.envPairs ?? []).map((each) => each.split(/=(.*)/s)));
  const isJest = shared.file?.environment?.() !== real.env;
  const isMissing = isJest && Object.entries(real.env ?? {}).every(([name, value]) => given[name] === value);
  const env = environmentOf(options.args ?? [], isMissing ? undefined : given);
  if (!env) return args;
  const pairs = Object.entries(env).flatMap(([name, value]) => (value === undefined ? [] : `${name}=${value}`));
  return [{ ...options, envPairs: pairs }];
}

/** Returns the environment of a child, or undefined if it stays as it is. */
function environmentOf(words: unknown[], given: Environment | undefined): Environment | undefined {
  const ofFile = shared.file?.environment?.();
  const command = words.map(String).join(" ");
  if (!shared.file?.environment || command.includes(PACKAGE) || command.includes("jest-worker")) return undefined;
  const own = given ?? ofFile ?? {};
  const env: Environment = { ...own, AWS_SDK_UA_APP_ID: appId(own.AWS_SDK_UA_APP_ID, shared.file.mark) };
  const hasOwnHome = ["HOME", "USERPROFILE"].some((name) => env[name] && env[name] !== real.env?.[name]);
  return env.AWS_ACCESS_KEY_ID || hasOwnHome ? env : { ...WITHOUT_CREDENTIALS, ...env };
}
