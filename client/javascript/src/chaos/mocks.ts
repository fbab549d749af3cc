/**
 * Accounts for each DynamoDB request that reaches no table, under `trinamo run --chaos`.
 *
 * 1. A request shows itself when a mock's `send` gets it, or when the code builds a command that no client sends.
 * 2. The ordinary run only reports the lines of these requests. So the server knows which tests to run again.
 * 3. In the hidden execution, a call records its requests. In its repeats, the server responds in place of the mock.
 * 4. When a test ends, all other requests are offered with the reason why they have no repeat. The server validates them.
 * 5. A mocked method such as `query` may belong to the SDK or to the project's own wrapper. So it is only listed.
 */

import { type Frame, lineOf, readSites } from "../callers/frames.js";
import { attemptHeader, completed, linesHeader } from "../callers/header.js";
import { control } from "../server/control.js";
import type { TestFile } from "../test-file.js";
import { type Attempt, currentAttempt } from "./attempt.js";
import {
  type Command,
  canBeExamined,
  inputOf,
  isSdkCommand,
  operationOfMethod,
  operationOfName,
  readCommand,
  sent,
} from "./commands.js";
import { clientsAndPrototypes } from "./constructors.js";
import { interceptSend, originalOf } from "./intercept.js";
import { EXCHANGES_MAX, type MockedRequest, Recording } from "./recording.js";
import { plain } from "./results.js";
import { sendToService } from "./services.js";
import { isObject, tryRead } from "./values.js";

/** Why requests have no repeat. These are keys of the server's `REASONS`. */
type Reason = "entry" | "fixture" | "fake" | "partly mocked";

interface Built {
  sites: NodeJS.CallSite[];
  attempt: Attempt | undefined;
  /** It applies if no mock is seen to get the command. Stubs are watched only during a call. */
  reason: Reason;
}

interface Site {
  command: object;
  operation: string;
  caller: string;
  isMethod: boolean;
}

const SITES_MAX = 200; // of one test, as on the server

export class Mocks {
  /** The commands that neither a client nor a mock has received so far. */
  readonly #built = new Map<object, Built>();
  /** The requests that have not been offered, by their call or by the reason why they have none. */
  readonly #unoffered = new Map<Attempt | Reason, Recording>();
  /** The requests of the ordinary run, one for each site. */
  readonly #sites = new Map<string, Site>();
  /** One mock may pass a request on to another. */
  #isInMock = false;
  /** Counts the commands that the code has built. */
  #commands = 0;

  constructor(private readonly file: TestFile) {}

  /** The command's own constructor has not run yet, so it may lack its input. */
  noteBuilt(command: object): void {
    this.#commands++;
    const attempt = currentAttempt();
    if (attempt?.role || this.#built.size >= 2 * EXCHANGES_MAX) return;
    this.#built.set(command, { sites: readSites(), attempt, reason: attempt ? "fake" : this.#whyNoCall() });
  }

  /** Call this when a real client gets a command. */
  noteSent(command: object): void {
    sent.add(command);
    this.#forget(command);
  }

  noteOffered(attempt: Attempt): void {
    this.#unoffered.delete(attempt);
  }

  /**
   * Gets in front of other replacements for the `send` of real clients, such as those of aws-sdk-client-mock and Sinon.
   * Call it for each call. It returns functions that undo it.
   */
  watchStubs(): (() => void)[] {
    const stubbed = [...clientsAndPrototypes()].filter(([owner, service]) => {
      return service === "dynamodb" && Object.hasOwn(owner, "send");
    });
    return stubbed.map(([owner]) => interceptSend(owner, (args, proceed) => this.#send(args, proceed)));
  }

  /** Makes a call of any mock function of the runner. */
  call(mock: object, self: unknown, args: unknown[], proceed: () => unknown): unknown {
    if (this.#isInMock) return proceed();
    const [argument] = args;
    const isMethod = () => tryRead(() => originalOf((self as { send: object }).send)) === mock;
    if (tryRead(() => inputOf(argument))) {
      const isCalledBare = !isObject(self) || self === globalThis;
      const isSend = isMethod() || (isCalledBare && isSdkCommand(argument)) || isForwarder(this.file.stacks?.read()[0]);
      return isSend ? this.#send(args, proceed) : this.#callMethod(mock, self, argument as object, proceed);
    }
    const isForService = currentAttempt() && isSdkCommand(argument) && isMethod();
    return isForService ? sendToService(self as object, args, proceed) : proceed();
  }

  /** The result of a test must not depend on chaos. */
  async endTest(test: string): Promise<void> {
    for (const [path, body] of this.#takeMessages(test)) {
      await control(this.file.server, "POST", path, body).catch((error) =>
        process.stderr.write(`${error.message}; the mocked requests of "${test}" were not reported\n`),
      );
    }
  }

  /** A spy on a method lets the SDK build a command, which then shows the request. */
  #callMethod(mock: object, self: unknown, input: object, proceed: () => unknown): unknown {
    if (this.file.repeater) return proceed();
    const frames = this.file.stacks?.read() ?? [];
    const forwarded = frames[0]?.isTestCode ? operationOfName(frames[0].name) : undefined;
    const operation = operationOfMethod(self, mock) ?? forwarded;
    const [code, commands] = [frames.slice(forwarded ? 1 : 0), this.#commands];
    try {
      return proceed();
    } finally {
      const isOfCode = code[0] && !code[0].isTestCode;
      if (operation && isOfCode && commands === this.#commands) this.#addSite(input, operation, code, true);
    }
  }

  #send(args: unknown[], proceed: () => unknown): unknown {
    const command = this.#isInMock ? undefined : tryRead(() => readCommand(args[0]));
    if (!command) return proceed();
    const [given, attempt] = [args[0] as object, currentAttempt()];
    const frames = this.file.stacks?.framesOf(readSites(), isForwarder) ?? [];
    const callMock = () => this.#inMock(proceed);
    if (typeof args.at(-1) === "function") return callMock(); // only its constructor shows it
    this.#forget(given);
    if (attempt?.role) return this.#repeat(attempt, command, frames, callMock);
    const add = this.#recorder(given, command, frames, attempt, attempt);
    try {
      const returned = callMock();
      add?.(returned);
      return returned;
    } catch (error) {
      add?.(error, true);
      throw error;
    }
  }

  #inMock(proceed: () => unknown): unknown {
    this.#isInMock = true;
    try {
      return proceed();
    } finally {
      this.#isInMock = false;
    }
  }

  #repeat(attempt: Attempt, command: Command, frames: Frame[], callMock: () => unknown): unknown {
    const { mocked } = attempt.call;
    const { ask } = mocked;
    if (!ask || !canBeExamined(command)) return callMock(); // without `ask`, the call also uses a real table
    attempt.requests++;
    if (attempt.isOver()) return attempt.reject();
    const request = this.#request(mocked, command, frames, attempt);
    const pending = attempt.track(async () => {
      const { response, error } = await ask(request);
      if (error !== undefined) throw mocked.restored(error);
      return mocked.restored(response);
    });
    return attempt.remainders.watch({ operation: request.operation, caller: request.caller }, pending);
  }

  /** Notes a request. If the server is to examine it, this returns the function that takes the response. */
  #recorder(given: object, command: Command, frames: Frame[], attempt?: Attempt, group?: Attempt | Reason) {
    const isOfTest = frames[0]?.isTestCode && !frames[0].isWaiting;
    if (isOfTest && !attempt) return undefined;
    if (!this.file.repeater) {
      this.#addSite(given, command.operation, frames);
      return undefined;
    }
    if (!canBeExamined(command)) return undefined;
    const key = group ?? this.#whyNoCall();
    const recording = this.#unoffered.get(key) ?? (typeof key === "string" ? new Recording() : key.call.mocked);
    this.#unoffered.set(key, recording);
    const request = this.#request(recording, command, frames, attempt);
    return (returned: unknown, raised = false) => recording.add(given, request, returned, raised);
  }

  #whyNoCall(): Reason {
    return this.file.running?.isInBody() ? "entry" : "fixture";
  }

  #request(recording: Recording, { operation, input }: Command, frames: Frame[], attempt?: Attempt): MockedRequest {
    const test = this.file.running?.test.name ?? "";
    const caller = attempt ? attemptHeader(test, attempt, frames) : linesHeader(test, frames);
    return { operation, parameters: recording.plain({ ...input }, null), caller: completed(caller, {}, "") };
  }

  #addSite(command: object, operation: string, frames: Frame[], isMethod = false): void {
    const key = [operation, ...frames.filter((each) => !each.isTestCode).map(lineOf)].join();
    const known = this.#sites.get(key);
    if (known ? sent.has(known.command) : this.#sites.size < SITES_MAX) {
      this.#sites.set(key, { command, operation, caller: linesHeader("", frames), isMethod });
    }
  }

  /** A command of the document client builds a second one with the same input. */
  #forget(command: object): void {
    const input = tryRead(() => inputOf(command));
    for (const each of this.#built.keys()) {
      if (each === command || (input && Reflect.get(each, "input") === input)) this.#built.delete(each);
    }
  }

  /** Requests from before the test, such as those of `beforeAll`, count for this test. */
  #takeMessages(test: string): [path: string, body: object][] {
    for (const [given, { sites, attempt, reason }] of this.#built) {
      this.#forget(given);
      const command = tryRead(() => readCommand(given));
      if (command)
        this.#recorder(given, command, this.file.stacks?.framesOf(sites) ?? [], attempt, reason)?.(undefined);
    }
    const sites = [...this.#sites.values()].filter(({ command }) => !sent.has(command));
    const offers = [...this.#unoffered].map(([group, recording]) => this.#offerOf(test, group, recording));
    this.#sites.clear();
    this.#unoffered.clear();
    const requests = sites.map(({ operation, caller, isMethod }) => ({ operation, caller, is_method: isMethod }));
    if (requests.length) return [["chaos/mocks", { test, requests }]];
    return offers.filter(({ mocked }) => mocked.length).map((each) => ["chaos/subjects", each]);
  }

  #offerOf(test: string, group: Attempt | Reason, recording: Recording) {
    const mocked = recording.exchanges.map((each) => {
      const caller = new URLSearchParams(each.caller);
      caller.set("test", test);
      return { ...each, caller: caller.toString() };
    });
    const offer = { sandbox: this.file.sandbox.keys?.id, mocked };
    if (typeof group === "string") return { ...offer, call: "", entry: test, abandoned: group };
    const { id, entry, args } = group.call;
    const abandoned: Reason = group.requests ? "partly mocked" : "entry";
    return { ...offer, call: id, entry, arguments: plain(args, true), abandoned };
  }
}

/** A factory for `jest.mock` often has `send: (command) => mockSend(command)`, because it runs before the test's variables. */
function isForwarder(frame: Frame | undefined): boolean {
  return !!frame?.isTestCode && /^(.*\.)?send$/.test(frame.name);
}
