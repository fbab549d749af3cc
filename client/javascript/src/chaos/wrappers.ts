/** Wraps the functions through which a test can enter the project's code, so that each call reaches the repeater. */

import { shared } from "../routing/shared.js";
import type { Callable } from "./intercept.js";
import { hasFunctionField } from "./syntax.js";
import {
  belongsToProject,
  dataMemberOf,
  fieldsOf,
  isClass,
  isMock,
  isObject,
  isPlain,
  sourceOf,
  tryRead,
} from "./values.js";

const DEPTH = 3; // as in `app.services.orders.place`

/** The methods through which a test sends a request to the router of a library, such as Hono. */
const ROUTER_METHODS = ["request", "fetch"];

const wrappers = new WeakMap<object, object>();
const classes = new WeakMap<object, object>();

/** Returns what the test gets in place of a value. An object keeps its identity, unless it is frozen. */
export function wrap<T>(value: T, entry: string, depth = DEPTH): T {
  if (!isObject(value)) return value;
  if (!wrappers.has(value) && (depth > 0 || typeof value === "function")) {
    wrappers.set(value, value); // it may contain itself
    const wrapper = tryRead(() => wrapperOf(value, entry, depth)) ?? value;
    if (wrapper !== value) tryRead(() => copyMetadata(value, wrapper));
    wrappers.set(value, wrapper).set(wrapper, wrapper);
  }
  return (wrappers.get(value) ?? value) as T;
}

/** reflect-metadata keeps what decorators declare, such as the routes of NestJS, by the identity of a method or class. */
function copyMetadata(from: object, to: object): void {
  const call = (name: string, ...args: unknown[]) => Reflect.get(Reflect, name)?.(...args);
  // `undefined` stands for the value itself. The others are the static members of a class.
  for (const member of [undefined, ...Reflect.ownKeys(from)]) {
    for (const key of call("getOwnMetadataKeys", from, member) ?? []) {
      call("defineMetadata", key, call("getOwnMetadata", key, from, member), to, member);
    }
  }
}

/** For a function that makes its calls itself. */
export function leaveUnwrapped(value: object): void {
  wrappers.set(value, value);
}

export function wrapClass(kind: new () => object, entry: string): void {
  for (const owner of [kind.prototype, kind]) wrapFields(owner, `${entry}.`, 1);
}

/** A test may mount the project's routes on a router of its own. An HTTP client has only one of the methods. */
export function wrapTestRouter(value: unknown, entry: string): void {
  if (typeof value !== "object" || !value) return;
  tryRead(() => ROUTER_METHODS.every((name) => methodOf(value, name)) && wrapRouter(value, entry));
}

/** Compilers define exports as getters. If these cannot be replaced, this returns a copy. */
export function wrapExports(exports: object, path: string): object {
  if (typeof exports !== "object" || !exports) return wrap(exports, `${path}:default`);
  if (!belongsToProject(exports)) return exports;
  const changes: PropertyDescriptorMap = {};
  for (const [name, { get }] of Object.entries(Object.getOwnPropertyDescriptors(exports))) {
    if (get) changes[name] = { get: () => wrap(get.call(exports), `${path}:${name}`) };
  }
  return wrapFields(changed(exports, changes), `${path}:`, DEPTH + 1);
}

function wrapperOf(value: object, entry: string, depth: number): object {
  if (isMock(value) || "isSinonProxy" in value) return value;
  if (isClass(value)) return withWrappedInstances(value, entry);
  if (typeof value !== "function") {
    return belongsToProject(value) ? wrapFields(value, `${entry}.`, depth) : wrapRouter(value, entry);
  }
  return new Proxy(wrapFields(value, `${entry}.`, 1) as Callable, {
    apply(target, receiver, args) {
      const self = classes.get(receiver) ?? receiver; // a proxy lacks the private fields of its class
      const repeater = shared.file?.repeater;
      return repeater ? repeater.enter({ entry, target, self, args }) : Reflect.apply(target, self, args);
    },
  });
}

function wrapRouter(router: object, entry: string): object {
  for (const name of router === globalThis ? [] : ROUTER_METHODS) {
    const method = methodOf(router, name);
    if (!method) continue;
    Reflect.defineProperty(router, name, {
      value: wrap(method, `${entry}.${name}`),
      writable: true,
      configurable: true,
    });
  }
  return router;
}

function methodOf(owner: object, name: string): Callable | undefined {
  const found = dataMemberOf(owner, name);
  return typeof found === "function" ? (found as Callable) : undefined;
}

/** A proxy is not identical to its class, so only a class whose instances have functions of their own gets one. */
function withWrappedInstances(kind: new () => object, entry: string): object {
  if (!belongsToProject(kind) || !hasFunctionField(sourceOf(kind))) return kind;
  const proxy: typeof kind = new Proxy(kind, {
    construct: (_, args, derived) => wrap(Reflect.construct(kind, args, derived === proxy ? kind : derived), entry),
  });
  classes.set(proxy, kind);
  return proxy;
}

function wrapFields(owner: object, prefix: string, depth: number): object {
  const changes: PropertyDescriptorMap = {};
  for (const [name, field] of fieldsOf(owner)) {
    if (name === "constructor" || name === "prototype") continue;
    const value = wrap(field, prefix + name, depth - 1);
    if (!Object.is(value, field)) changes[name] = { value };
  }
  return changed(owner, changes);
}

function changed(owner: object, changes: PropertyDescriptorMap): object {
  const rejected = Object.entries(changes).filter(([name, each]) => !Reflect.defineProperty(owner, name, each));
  if (!rejected.length || !isPlain(owner)) return owner;
  const descriptors: PropertyDescriptorMap = Object.getOwnPropertyDescriptors(owner);
  for (const [name, each] of rejected) descriptors[name] = { ...descriptors[name], ...each };
  return Object.create(Object.getPrototypeOf(owner), descriptors);
}
