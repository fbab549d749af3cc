/** Watches each call of a `jest.fn` or `vi.fn`. So it does not matter where the code keeps a mocked client. */

import { shared } from "../routing/shared.js";
import { currentAttempt } from "./attempt.js";
import { noteMockInstance } from "./commands.js";
import { type Callable, intercept } from "./intercept.js";
import { fieldsOf, isMock, isObject, tryRead } from "./values.js";

const proxies = new WeakMap<object, Callable>();
/** The mock of Vitest behind each proxy. */
const targets = new WeakMap<object, object>();
/** A method of an instance also records its calls in the method of the mocked class. */
const classMethods = new WeakMap<object, unknown>();

/** Takes the prototype of Jest's `ModuleMocker`, which creates all mock functions, also spies and automatic mocks. */
export function watchJestMocks(prototype: object): void {
  intercept(prototype, "_createMockFunction", (proceed, [metadata, body]) => {
    const traps = trapsOf(() => mock);
    const mock = proceed([metadata, new Proxy(body as Callable, traps)]) as Callable;
    adoptInstances(body as Callable, mock);
    return mock;
  });
}

/** Takes `vi`, or the module from which Vitest creates automatic mocks. */
export function watchVitestMocks(api: object): void {
  for (const name of ["fn", "createMockInstance"]) intercept(api, name, (proceed, args) => watched(proceed(args)));
  intercept(api, "spyOn", (proceed, args) => {
    const [owner, key, accessor] = args as [object, unknown, unknown];
    const spy = proceed(args);
    if (key !== "send" || accessor) return spy;
    const send = watched(spy);
    const isGetter = Object.getOwnPropertyDescriptor(owner, key)?.get;
    return Reflect.defineProperty(owner, key, isGetter ? { get: () => send } : { value: send }) ? send : spy;
  });
}

function watched(mock: unknown): unknown {
  if (!isMock(mock)) return mock;
  const known = proxies.get(mock);
  if (known) return known;
  const proxy: Callable = new Proxy(mock as unknown as Callable, {
    ...trapsOf(() => proxy),
    get(target, key) {
      const member = Reflect.get(target, key);
      if (typeof member !== "function" || !/^(mock|with)[A-Z]/.test(String(key))) return member;
      // Methods such as `mockResolvedValue` return the mock.
      return (...args: unknown[]) => {
        const result = Reflect.apply(member, target, args);
        return result === target ? proxy : result;
      };
    },
  });
  proxies.set(mock, proxy).set(proxy, proxy);
  targets.set(proxy, mock);
  adoptInstances(mock as unknown as Callable, proxy);
  return proxy;
}

function adoptInstances(target: Callable, present: Callable): void {
  if (target.prototype?.constructor === target) target.prototype.constructor = present;
}

/**
 * Vitest gives each instance of an automatic mock its own methods. It looks up their behavior by the identity of the
 * class's methods, so it must not find proxies there.
 */
function constructWithOwnMethods(target: Callable, construct: () => object): object {
  const prototype = target.prototype ?? {};
  const methods = fieldsOf(prototype).filter(([name, each]) => name !== "constructor" && targets.has(each as object));
  for (const [name, each] of methods) Reflect.set(prototype, name, targets.get(each as object));
  try {
    const created = construct();
    for (const [name, ofClass] of methods) {
      const own = Object.getOwnPropertyDescriptor(created, name)?.value;
      if (!isMock(own) || own === targets.get(ofClass as object)) continue;
      classMethods.set(watched(own) as object, ofClass);
      Reflect.set(created, name, watched(own));
    }
    return created;
  } finally {
    for (const [name, each] of methods) Reflect.set(prototype, name, each);
  }
}

/** `present` returns the function that the test has. */
function trapsOf(present: () => Callable): ProxyHandler<Callable> {
  return {
    construct(target, args, derived) {
      currentAttempt()?.noteMock(present());
      const kind = derived === present() ? target : derived;
      const created = constructWithOwnMethods(target, () => Reflect.construct(target, args, kind));
      tryRead(() => noteMockInstance(created, args[0]));
      return created;
    },
    apply(target, self, args) {
      const [mock, mocks] = [present(), shared.file?.mocks];
      for (const each of [mock, classMethods.get(mock)]) currentAttempt()?.noteMock(each);
      const proceed = () => Reflect.apply(target, self, args);
      if (!mocks || !isObject(args[0])) return proceed();
      // Jest gives a mock its name with an outer function, which hides the `new`.
      if (!tryRead(() => self instanceof mock)) return mocks.call(mock, self, args, proceed);
      tryRead(() => noteMockInstance(self, args[0]));
      return proceed();
    },
  };
}
