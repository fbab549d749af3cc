/** Intercepts functions of Node.js and of libraries, and keeps their properties, such as those of a mock. */

export type Callable = (...args: unknown[]) => unknown;
type Interceptor = (proceed: (args: unknown[]) => unknown, args: unknown[], self: unknown) => unknown;

const ORIGINAL = Symbol.for("trinamo.original");

export function originalOf<T extends object>(present: T): T {
  return (Reflect.get(present, ORIGINAL) as T | undefined) ?? present;
}

/** Replaces an earlier interceptor, since Jest loads this package for each file. Returns a function that undoes it. */
export function intercept(owner: object, name: string, interceptor: Interceptor): () => void {
  const present = Reflect.get(owner, name);
  if (typeof present !== "function") return () => {};
  const original: Callable = originalOf(present);
  const wasOwn = Object.hasOwn(owner, name);
  const proxy = new Proxy(original, {
    get: (_, key) => (key === ORIGINAL ? original : Reflect.get(original, key)),
    apply: (_, self, args) => interceptor((given) => Reflect.apply(original, self, given), args, self),
    construct: (_, args, kind) =>
      interceptor((given) => Reflect.construct(original, given, kind), args, kind) as object,
  });
  Reflect.set(owner, name, proxy);
  return () => {
    if (Reflect.get(owner, name) !== proxy) return;
    if (wasOwn) Reflect.set(owner, name, present);
    else Reflect.deleteProperty(owner, name);
  };
}

/**
 * Intercepts the `send` of a client or of its class. A test can also hand a stub of Sinon to the code directly, as with the
 * result of `mockClient`. So such a stub is intercepted in `invoke`, through which it makes each call.
 */
export function interceptSend(owner: object, send: (args: unknown[], proceed: () => unknown) => unknown): () => void {
  const present = Reflect.get(owner, "send");
  if (present?.isSinonProxy !== true) {
    return intercept(owner, "send", (proceed, args) => send(args, () => proceed(args)));
  }
  return intercept(present, "invoke", (proceed, args) => send(args[2] as unknown[], () => proceed(args)));
}
