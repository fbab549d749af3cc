/** Makes one call again as often as the server orders it (docs/reference/control-api.md), and reports each result. */

import { Agent } from "node:http";
import { control } from "../server/control.js";
import type { TestFile } from "../test-file.js";
import { Attempt, type Call, context, type Role, within } from "./attempt.js";
import { Environment } from "./environment.js";
import type { Recording } from "./recording.js";
import { endingOf, type Replacement, replaced, withFreshBody, withoutBody } from "./results.js";
import { skipSleeps } from "./sleeps.js";
import { fieldsOf, isMock, isObject } from "./values.js";

interface Order extends Role {
  /** The id of the call to make. */
  call: string;
  arguments: Replacement[];
}

/** There is no order when the examination is over. */
interface Next {
  order: Order | null;
}

const STALL_MS = 2_000; // without a request; the call may wait for a lock that the other caller holds
const REPEAT_MAX_MS = 40_000; // longer than the server waits for a result

export class Examination {
  /** Caller A, and caller B while the server holds a request of A. */
  readonly running: Attempt[] = [];

  constructor(
    private readonly file: TestFile,
    private readonly calls: ReadonlyMap<string, Call>,
  ) {}

  async run(offer: object, mocked?: Recording): Promise<void> {
    const { server } = this.file;
    const { id } = await control<{ id: string | null }>(server, "POST", "chaos/subjects", offer);
    if (id === null) return;
    const agent = new Agent({ keepAlive: true });
    const post = <T>(name: string, body: object) =>
      control<T>(server, "POST", `chaos/subjects/${id}/${name}`, body, agent);
    if (mocked) mocked.ask = (request) => post("requests", request);
    const undo = skipSleeps();
    const repeats: Promise<unknown>[] = [];
    try {
      for (let { order } = await post<Next>("next", {}); order; { order } = await post<Next>("next", {})) {
        const { run, caller } = order;
        if (this.running[0]?.role?.run !== run) await Promise.all(repeats.splice(0));
        // If a result does not arrive, the server gives up on the call and says so.
        repeats.push(
          this.#repeat(order)
            .then((result) => post("results", { run, caller, ...result }))
            .catch(() => {}),
        );
      }
    } finally {
      for (const each of this.running) each.obstacle = "blocked"; // the server has given up on it
      await Promise.all(repeats);
      agent.destroy();
      for (const each of undo) each();
    }
  }

  /** The two callers are like two processes: neither sees what the other does to objects. */
  async #repeat(order: Order): Promise<object> {
    const call = this.calls.get(order.call);
    if (!call) return { abandoned: "different" };
    const attempt = new Attempt(call, order);
    const present = [call.before.again(), new Environment()];
    call.before.restore();
    call.environment.restore();
    this.running.push(attempt);
    try {
      const args = order.arguments.reduce(replaced, call.args.map(withFreshBody)) as unknown[];
      const returned = context.run(attempt, async () => Reflect.apply(call.target, call.self, args));
      return await unlessStalled(attempt, resultOf(attempt, returned));
    } finally {
      attempt.end();
      this.running.splice(this.running.indexOf(attempt), 1);
      for (const each of present) each.restore();
      this.file.watcher?.endDisturbedRun(!!order.is_made_up);
    }
  }
}

async function unlessStalled(attempt: Attempt, pending: Promise<object>): Promise<object> {
  for (let waitedMs = 0; waitedMs < REPEAT_MAX_MS; waitedMs += STALL_MS) {
    const { requests } = attempt;
    const result = await within(STALL_MS, pending);
    if (result) return result;
    const hasStalled = attempt.isIdle && attempt.requests === requests;
    if (hasStalled || attempt.obstacle) break;
  }
  attempt.obstacle ||= "blocked";
  return attempt.abandonment;
}

/** Waits for the end of an attempt, and describes it for the server. */
async function resultOf(attempt: Attempt, returned: Promise<unknown>): Promise<object> {
  const [ending] = await Promise.allSettled([returned]);
  await attempt.drain();
  if (attempt.obstacle) return attempt.abandonment;
  const { args, before, mocked } = attempt.call;
  const taken = attempt.remainders.taken(attempt.requests, !mocked.ask);
  if (ending.status === "fulfilled") ending.value = responseIn(args, ending.value);
  return { ...(await endingOf(ending)), messages: attempt.messages, kept: before.changes(), taken };
}

/** Describes how the test's own call has ended. The body of a `Response` is left to the test, since it may never end. */
export async function ownEnding({ args }: Call, returned: Promise<unknown>): Promise<object> {
  const [ending] = await Promise.allSettled([returned]);
  if (ending.status === "fulfilled") ending.value = withoutBody(responseIn(args, ending.value));
  return endingOf(ending);
}

/** A handler of Express responds through an argument, whose methods the test has mocked: `res.status(500).json(body)`. */
function responseIn(args: unknown[], returned: unknown): unknown {
  if (returned !== undefined && !args.includes(returned)) return returned;
  const members = [args, ...args.filter(isObject)].flatMap(fieldsOf);
  const called = members.flatMap(([name, each]) => {
    const last = isMock(each) ? each.mock.calls.at(-1) : undefined;
    return last ? [[name, last[0] ?? null]] : [];
  });
  return called.length ? Object.fromEntries(called) : returned;
}
