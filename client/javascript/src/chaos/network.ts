/** Keeps repeats from reaching other hosts, also over a connection that is already open. */

import net from "node:net";
import { intercept } from "./intercept.js";

const LOOPBACK = /^(localhost|::1?|0\.0\.0\.0|(::ffff:)?127(\.\d+){3})$/i;

/** `server` is Trinamo's host. Returns functions that undo the guard. */
export function guardNetwork(server: string, onBlocked: () => void): (() => void)[] {
  function errorFor(host: unknown): Error | undefined {
    if (typeof host !== "string" || host === server || LOOPBACK.test(host)) return undefined;
    onBlocked();
    return new Error(`trinamo: a repeat may not connect to ${host}`);
  }
  return [
    intercept(net.Socket.prototype, "connect", (proceed, args) => {
      const [first, second] = args.flat();
      const error = errorFor((first as { host?: string } | null)?.host ?? second);
      if (!error) return proceed(args);
      // Node.js does not look up an IP address, so the socket gets a name.
      const lookup: net.LookupFunction = (_host, _options, done) => void Promise.resolve().then(() => done(error, ""));
      return proceed([{ host: "blocked.invalid", port: 1, lookup }]);
    }),
    intercept(net.Socket.prototype, "write", (proceed, args, self) => {
      const socket = self as net.Socket & { _host?: string };
      const error = errorFor(socket._host ?? socket.remoteAddress);
      if (error) socket.destroy(error);
      return proceed(args);
    }),
  ];
}
