/** Hooks into the constructors of the SDK's commands and clients. The classes keep their identity. */

import { shared } from "../routing/shared.js";
import { operationOf } from "./commands.js";
import { isMock } from "./values.js";

/** Such as "sqs". The document client also belongs to "dynamodb". */
type Service = string;

const CLIENT = /^([A-Z]\w*Client|DynamoDB|DynamoDBDocument)$/;

const hooked = new WeakSet<object>();
/** The prototypes of the clients' classes, and the clients themselves. */
const owners = new Map<WeakRef<object>, Service>();

/** Takes a package of the SDK that has just loaded. */
export function watchConstructors(name: string, exports: Record<string, unknown>): void {
  const service = name.replace(/^(client|lib)-/, "");
  for (const key of Object.keys(exports)) {
    const isCommand = service === "dynamodb" && !!operationOf(key);
    const kind = isCommand || CLIENT.test(key) ? exports[key] : undefined;
    if (typeof kind !== "function" || isMock(kind) || hooked.has(kind)) continue;
    hooked.add(kind);
    if (isCommand) {
      onConstruct(kind, (command) => shared.file?.mocks?.noteBuilt(command));
    } else if (kind.prototype?.send && shared.file?.repeater) {
      owners.set(new WeakRef(kind.prototype), service);
      if (key.endsWith("Client")) onConstruct(kind, (client) => owners.set(new WeakRef(client), service));
    }
  }
}

/** Yields each object on which a test may have replaced the `send` of real clients. */
export function* clientsAndPrototypes(): Generator<[owner: object, service: Service]> {
  for (const [reference, service] of owners) {
    const owner = reference.deref();
    if (owner) yield [owner, service];
    else owners.delete(reference);
  }
}

/** `super()` looks up the parent of a class each time, so a proxy in that place sees every new object. */
function onConstruct(kind: object, notice: (created: object) => void): void {
  const parent = new Proxy(Object.getPrototypeOf(kind), {
    construct(target, args, derived) {
      const created = Reflect.construct(target, args, derived) as object;
      notice(created);
      return created;
    },
  });
  Reflect.setPrototypeOf(kind, parent);
}
