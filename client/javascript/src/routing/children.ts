/**
 * Reports a child process whose environment lets it reach DynamoDB on AWS. The environment is not changed, because the
 * child may have its own mock, or may need its credentials for another service.
 */

import childProcess from "node:child_process";
import { dirname } from "node:path";
import { runInThisContext } from "node:vm";
import { patch, shared } from "./shared.js";

/** Programs that commonly have an AWS SDK. Others, such as git, count only if the test gives them variables of AWS. */
const WITH_SDK =
  /^(node|npm|npx|pnpm|yarn|tsx|ts-node|bun|deno|python[\d.]*|aws|cdk|sam|sls|serverless)(\.exe|\.cmd)?$/;
const SHELL = /^((ba|da|z)?sh|cmd)(\.exe)?$/;
const ENDPOINT_IN_COMMAND = /AWS_ENDPOINT_URL\w*=|--endpoint/;
const PACKAGE = dirname(__dirname);

/** Jest gives each file a copy of `process`, but a child inherits the environment of the real one. */
const real: NodeJS.Process = runInThisContext("process");
const write = real.stderr.write.bind(real.stderr); // a test may later spy on it

interface Start {
  command: string;
  programs: string[];
  env: NodeJS.ProcessEnv;
}

type Spawn = (...args: unknown[]) => unknown;

/** `onStart` is called for each child. */
export function watchChildren(awsHost: RegExp, onStart: () => void): void {
  const watch = (owner: object, name: string, startOf: (args: unknown[]) => Start) =>
    patch(owner as Record<string, Spawn>, name, (original) => {
      const apply = (target: Spawn, self: unknown, args: unknown[]) => {
        onStart();
        report(startOf(args), awsHost);
        return Reflect.apply(target, self, args);
      };
      return typeof original === "function" ? new Proxy(original, { apply }) : original;
    });
  for (const name of ["spawnSync", "execSync", "execFileSync"]) watch(childProcess, name, synchronousStart);
  watch(childProcess.ChildProcess?.prototype ?? {}, "spawn", asynchronousStart); // the module may be a mock
}

function synchronousStart([file, ...rest]: unknown[]): Start {
  const options = rest.find((each) => each && !Array.isArray(each)) as Partial<Start> | undefined;
  return startOf([file, ...(rest.find(Array.isArray) ?? [])], options?.env || real.env);
}

function asynchronousStart([options]: unknown[]): Start {
  const { args = [], envPairs = [] } = (options ?? {}) as { args?: string[]; envPairs?: string[] };
  return startOf(args, Object.fromEntries(envPairs.map((each) => each.split(/=(.*)/))));
}

function startOf(args: unknown[], env: NodeJS.ProcessEnv): Start {
  const words = args.map(String);
  const [file = ""] = words;
  const script = SHELL.test(nameOf(file)) ? (words.at(-1) ?? "") : file;
  const firstWords = script.split(/[;&|\n]/).map((each) => each.split(" ").find((word) => word && !word.includes("=")));
  return { command: words.join(" "), programs: [file, ...firstWords].map(nameOf), env };
}

function nameOf(path = ""): string {
  return (path.split(/[\\/]/).at(-1) ?? "").replace(/["']/g, "");
}

function report({ command, programs, env }: Start, awsHost: RegExp): void {
  const { file } = shared;
  const isOfRunner = command.includes(PACKAGE) || command.includes("jest-worker");
  if (!file?.reportsChildren || isOfRunner || ENDPOINT_IN_COMMAND.test(command)) return;
  const endpoint = env.AWS_ENDPOINT_URL_DYNAMODB || env.AWS_ENDPOINT_URL;
  const [, host = "", port = "443"] = /\/\/([^/:]+)(?::(\d+))?/.exec(endpoint ?? "") ?? [];
  if (endpoint && (!awsHost.test(host) || file.passesThrough(host, port))) return;
  const hasOwnVariables = Object.keys(env).some((name) => name.startsWith("AWS_") && env[name] !== real.env?.[name]);
  const program = programs.find((each) => WITH_SDK.test(each));
  if (!program && !hasOwnVariables) return;
  file.reportsChildren = false;
  write(
    `trinamo: ${(file.running?.test ?? file.suite).name} starts ${program ?? "a process"}, which can reach DynamoDB ` +
      "on AWS. To give it the sandbox, pass { env: process.env }.\n",
  );
}
