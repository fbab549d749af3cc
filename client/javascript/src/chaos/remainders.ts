/**
 * Notices whether a repeat takes the remainder from a response: a cursor, or the unprocessed part of a batch. The server
 * confirms a dropped remainder only if the code has never taken it, because chaos cannot see closures and private fields.
 */

import v8 from "node:v8";
import { runInNewContext } from "node:vm";
import { isOwn, packageOf, pathOf, readSites } from "../callers/frames.js";
import { isObject, tryRead } from "./values.js";

interface Request {
  operation: string;
  /** The caller header. */
  caller: string;
}

interface Taken extends Request {
  /** The installed package that has read the remainder, if nothing else has. */
  library?: string;
}

const MEMBERS = ["LastEvaluatedKey", "NextToken", "UnprocessedItems", "UnprocessedKeys"];
const TAKEN_MAX = 100; // as on the server

export class Remainders {
  readonly #taken = new Map<string, Taken>();
  /** The responses whose remainder nothing has read so far. */
  readonly #unread = new Map<Request, WeakRef<object>>();
  #watched = 0;

  /** Call this when the SDK has finished its own work on a response, which includes copying it. */
  async watch<T>(request: Request, pending: T): Promise<Awaited<T>> {
    this.#watched++;
    const response = await pending;
    if (isObject(response)) for (const name of MEMBERS) this.#watchMember(request, response, name);
    return response;
  }

  /**
   * Returns the member `taken` of a result. Call it before chaos itself reads the result. It is undefined unless all the
   * repeat's `requests` were watched. A response that is still in use counts as taken, since a later call may read it.
   * Finding that out takes time, and matters only if the server `canConfirm` a finding.
   */
  taken(requests: number, canConfirm: boolean): Taken[] | undefined {
    if (this.#watched !== requests) return undefined;
    if (canConfirm && this.#unread.size) {
      collectGarbage();
      for (const [request, response] of this.#unread) if (response.deref()) this.#take(request);
    }
    return [...this.#taken.values()].slice(0, TAKEN_MAX);
  }

  #watchMember(request: Request, response: object, name: string): void {
    const value = Reflect.get(response, name);
    if (!value || (isObject(value) && !Object.keys(value).length)) return;
    this.#unread.set(request, new WeakRef(response));
    if (!Reflect.defineProperty(response, name, this.#accessor(request, value))) this.#take(request);
  }

  /** Its functions must not refer to the response, which would then stay in use. */
  #accessor(request: Request, first: unknown): PropertyDescriptor {
    let value = first;
    const get = () => {
      this.#take(request, readingLibrary());
      return value;
    };
    const set = (given: unknown) => {
      value = given;
    };
    return { get, set, enumerable: true, configurable: true };
  }

  #take(request: Request, library = ""): void {
    this.#unread.delete(request);
    const key = `${request.operation} ${request.caller}`;
    const earlier = this.#taken.get(key);
    const isOnlyReader = library && (!earlier || earlier.library === library);
    this.#taken.set(key, isOnlyReader ? { ...request, library } : request);
  }
}

/** Returns the package whose code has called the running getter, or "" for the project's own code. */
function readingLibrary(): string {
  const files = readSites().map((site) => pathOf(site.getFileName() ?? ""));
  return packageOf(files.find((file) => file && !isOwn(file)) ?? "");
}

let collect: (() => void) | undefined;

function collectGarbage(): void {
  collect ??= createCollector();
  collect();
}

/**
 * While V8 optimizes a closure in another thread, it holds the closure's variables, which may include a response.
 * The collector waits for that work, so that a verdict does not depend on the load of the machine.
 */
function createCollector(): () => void {
  v8.setFlagsFromString("--expose-gc");
  v8.setFlagsFromString("--allow-natives-syntax");
  // The intrinsic is not a public API. Without it, a confirmed finding may sometimes be only advice.
  return tryRead(() => runInNewContext("(function () { %FinalizeOptimization(); gc(); })")) ?? runInNewContext("gc");
}
