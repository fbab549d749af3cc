/** Notices connections, and traffic on sockets that are already open. */

import dgram from "node:dgram";
import http2 from "node:http2";
import net from "node:net";
import { type Callable, intercept } from "../chaos/intercept.js";
import { type Address, addressIn, failingWith, isBlocked, isMocked } from "../routing/network.js";
import { shared } from "../routing/shared.js";
import { shown } from "./paths.js";
import { notice, permit, type Use } from "./uses.js";

interface Socket extends net.Socket {
  _handle?: { fd?: number } | null;
  /** Set for stdout and stderr. */
  _isStdio?: boolean;
}

const LOOPBACK = /^(localhost|\[?::1?\]?|0\.0\.0\.0|(::ffff:)?127(\.\d+){3})$/i;

/** Null stands for a socket that will never connect. */
const addresses = new WeakMap<object, Address | null>();
/**
 * The line that has opened each mocked socket, by the socket's handle. If no mock fits a request, the socket gets another
 * handle, and the real connection counts as an effect of that line. So only that line's writes can be left out.
 */
const openersOfMocks = new WeakMap<object, string>();

export function watchSockets(): void {
  const servers = new Set<net.Server>();
  shared.servers = servers;
  intercept(net.Server.prototype, "listen", (proceed, args, self) => {
    const server = self as net.Server;
    if (!servers.has(server)) servers.add(server.once("close", () => servers.delete(server)));
    return proceed(args);
  });
  intercept(net.Socket.prototype, "connect", (proceed, args, self) => {
    const socket = self as Socket;
    const address = addressIn(args);
    const use = isBlocked(address) || isMocked(socket) ? undefined : useOf("connects to", address);
    const error = use && notice(use);
    addresses.set(socket, error || isBlocked(address) ? null : address);
    // Node.js does not look up an IP address, so the socket gets a name.
    const result = proceed(error ? [{ host: "blocked.invalid", port: 1, lookup: failingWith(error) }] : args);
    if (isMocked(socket) && socket._handle) openersOfMocks.set(socket._handle, presentLine());
    return result;
  });
  for (const name of ["write", "end"]) intercept(net.Socket.prototype, name, beforeWrite);
  intercept(dgram.Socket.prototype, "send", beforeDatagram);
  intercept(http2, "connect", (proceed, args) => watchSession(proceed(args) as http2.ClientHttp2Session));
}

/** A driver is prepared for a broken connection. If only one write were missing, it would mix up the responses. */
function beforeWrite(proceed: (args: unknown[]) => unknown, args: unknown[], self: unknown): unknown {
  const socket = self as Socket;
  const hasData = args[0] !== undefined && typeof args[0] !== "function";
  const use = hasData && trafficOf(socket);
  const error = use && notice({ ...use, resource: socket._handle ?? undefined });
  if (error) socket.destroy(error);
  return proceed(args);
}

function trafficOf(socket: Socket): Use | undefined {
  const isOutput = socket._isStdio || [1, 2].includes(socket._handle?.fd ?? -1);
  if (isOutput || socket.server || !socket._handle) return undefined;
  if (openersOfMocks.has(socket._handle) && openersOfMocks.get(socket._handle) === presentLine()) return undefined;
  const known = addresses.get(socket);
  if (known !== undefined) return known ? useOf("sends to", known) : undefined;
  const { remoteAddress: host, remotePort: port } = socket;
  return host ? useOf("sends to", { host, port }) : { text: "writes to a pipe" };
}

function presentLine(): string {
  const [site] = shared.causes?.present().sites ?? [];
  return `${site?.getFileName()}:${site?.getLineNumber()}`;
}

/** Returns undefined for Trinamo's own traffic. */
function useOf(verb: string, address: Address): Use | undefined {
  const { host = "localhost", port, path } = address;
  const server = shared.file?.server;
  const isSameHost = host === server?.hostname || (LOOPBACK.test(host) && LOOPBACK.test(server?.hostname ?? ""));
  if (!path && isSameHost && Number(port) === Number(server?.port || 80)) return undefined;
  const isOwn = [...(shared.servers ?? [])].some((each) => listensAt(each, address));
  const name = path ? shown(path) : `${host}:${port}`;
  return { text: `${verb} ${name}`, mayLock: true, peer: isOwn ? "own server" : "other" };
}

function listensAt(server: net.Server, { host = "localhost", port, path }: Address): boolean {
  const address = server.address();
  if (typeof address === "string") return address === path;
  return !path && address?.port === Number(port) && LOOPBACK.test(host);
}

function beforeDatagram(proceed: (args: unknown[]) => unknown, args: unknown[]): unknown {
  const error = notice({ text: "sends a UDP datagram", peer: "other" });
  if (!error) return proceed(args);
  const callback = args.at(-1);
  return typeof callback === "function" ? void Promise.resolve(error).then(callback as Callable) : undefined;
}

/** HTTP/2 writes to its socket in native code. */
function watchSession(session: http2.ClientHttp2Session): http2.ClientHttp2Session {
  const { remoteAddress, remotePort } = session.socket;
  const key = Object.getOwnPropertySymbols(session).find((each) => each.description === "socket");
  const address = addresses.get(key && Reflect.get(session, key)) ?? { host: remoteAddress, port: remotePort };
  const beforeTraffic = (proceed: (args: unknown[]) => unknown, args: unknown[]) => {
    const use = useOf("sends to", address);
    if (use) permit(use);
    return proceed(args);
  };
  intercept(session, "request", (proceed, args) => {
    const stream = beforeTraffic(proceed, args) as http2.ClientHttp2Stream;
    for (const name of ["write", "end"]) intercept(stream, name, beforeTraffic);
    return stream;
  });
  return session;
}
