/**
 * Finds out who has caused what is running now.
 *
 * The stack alone often does not tell, because drivers write from a timer, a tick or a socket's callback. So each such
 * async resource keeps the cause of its creation.
 */

import { createHook, executionAsyncResource } from "node:async_hooks";
import { isOwn, isProject, packageOf, pathOf, readSites } from "../callers/frames.js";
import { context } from "../chaos/attempt.js";
import { tryRead } from "../chaos/values.js";
import { shared } from "../routing/shared.js";

/** Who is at work on behalf of the project's code. "runner" includes compilers and loaders, and "aws" is the AWS SDK. */
type Agent = "runner" | "logger" | "aws" | "other";

export interface Cause {
  agent: Agent;
  /** The project's frames, the innermost first. */
  sites: NodeJS.CallSite[];
  /** The value of `Causes.epoch` when the work began. */
  epoch: number;
}

/** A "runner" counts only as the innermost frame, because it also calls the project's hooks and timers. */
type Owner = "node" | "project" | "library" | "runner" | "tool" | "logger" | "aws";

const OWNERS: [Owner, RegExp][] = [
  ["runner", /^(vitest|@vitest\/(?!spy$).*|tinypool|jest-(circus|runner|runtime|worker)|mocha|workerpool|ava)$/],
  ["tool", /^(@jest\/transform|jest-snapshot|vite-node|tsx|ts-node|@babel\/register|@swc-node\/.*|nyc|allure-.*)$/],
  ["tool", /^(mocha|jest|vitest)-.*reporters?$/],
  ["logger", /^(pino(-.*)?|sonic-boom|thread-stream|winston(-.*)?|bunyan|log4js|streamroller|file-stream-rotator)$/],
  ["aws", /^@(aws-sdk|smithy)\//],
];
const SITES_MAX = 32;
const STACKS_MAX = 20_000; // of one test; after that, a resource only inherits its cause

export class Causes {
  /** Counts the disturbed runs that have ended. */
  epoch = 0;
  /** The epoch that began after the last run with made-up input. */
  madeUpEpoch = 0;
  readonly #ofResources = new WeakMap<object, Cause>();
  readonly #owners = new Map<string, Owner>();
  #stacksLeft = STACKS_MAX;

  constructor() {
    // An error in this hook would end the process.
    createHook({ init: (_id, type, _trigger, resource) => tryRead(() => this.#adopt(resource, type)) }).enable();
  }

  beginTest(): void {
    this.#stacksLeft = STACKS_MAX;
  }

  present(): Cause {
    const inherited = this.#ofResources.get(executionAsyncResource());
    const stack = readSites();
    const owners = stack.map((site) => this.#ownerOf(site.getFileName() ?? ""));
    const outside = owners.filter((each) => each !== "node");
    const agent = agentOf(outside);
    if (agent === "runner") return { agent, sites: [], epoch: this.epoch };
    if (inherited && !outside.length) return inherited;
    const sites = stack.filter((_, index) => owners[index] === "project");
    if (!inherited || inherited.agent === "runner" || sites.some(isTestCode)) {
      return { agent, sites, epoch: sites.length ? this.epoch : (inherited?.epoch ?? this.epoch) };
    }
    return {
      agent: agent === "other" && !sites.length ? inherited.agent : agent,
      sites: withOutermost([...sites, ...inherited.sites]),
      epoch: inherited.epoch,
    };
  }

  /** The callbacks of a pooled socket belong to its latest user. */
  assign(resource: object, cause: Cause): void {
    this.#ofResources.set(resource, cause);
  }

  #adopt(resource: object, type: string): void {
    if (type === "HTTPINCOMINGMESSAGE") {
      // A request is new work, however old its server is.
      this.#ofResources.set(resource, { agent: "other", sites: [], epoch: this.epoch });
      return;
    }
    if (type !== "PROMISE" && context.getStore() !== "request" && this.#stacksLeft-- > 0) {
      this.#ofResources.set(resource, this.present());
      return;
    }
    // Reading the stack for each promise would be slow. Tests descend from the runner's promises, but are not its work.
    const inherited = this.#ofResources.get(executionAsyncResource());
    if (inherited?.sites.length) this.#ofResources.set(resource, inherited);
  }

  #ownerOf(file: string): Owner {
    const owner = this.#owners.get(file) ?? ownerOf(pathOf(file));
    this.#owners.set(file, owner);
    return owner;
  }
}

function ownerOf(path: string): Owner {
  if (isProject(path)) return "project";
  if (/^node:internal\/(modules\/|test_runner\/(?!mock))/.test(path)) return "runner";
  const name = packageOf(path);
  if (!name || isOwn(path)) return "node";
  return OWNERS.find(([, pattern]) => pattern.test(name))?.[0] ?? "library";
}

/** Only the frames that the project's innermost frame has called count. */
function agentOf(owners: Owner[]): Agent {
  const called = owners.includes("project") ? owners.slice(0, owners.indexOf("project")) : owners;
  if (called[0] === "runner" || called.includes("tool")) return "runner";
  return called.find((each) => each === "logger" || each === "aws") ?? "other";
}

function isTestCode(site: NodeJS.CallSite): boolean {
  return shared.file?.stacks?.isTestCode(pathOf(site.getFileName() ?? "")) ?? false;
}

/** A timer that sets itself again adds frames without an end. The outermost ones name the call and the test. */
function withOutermost(sites: NodeJS.CallSite[]): NodeJS.CallSite[] {
  return sites.length > SITES_MAX ? [...sites.slice(0, SITES_MAX / 2), ...sites.slice(-SITES_MAX / 2)] : sites;
}
