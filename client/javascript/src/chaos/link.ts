/** A connection in memory. Traffic on it is no side effect, and a server accepts it even after it has stopped listening. */

import type { Socket } from "node:net";
import { Duplex } from "node:stream";

const ADDRESSES = ["remoteAddress", "remotePort", "remoteFamily", "localAddress", "localPort"] as const;

export type Addresses = Pick<Socket, (typeof ADDRESSES)[number]>;

/** A socket forgets these when it closes. */
export function addressesOf(socket: Socket): Addresses {
  return Object.fromEntries(ADDRESSES.map((name) => [name, socket[name]])) as Addresses;
}

/** One end. It has the methods of a socket that HTTP servers and frameworks call. */
export class Link extends Duplex {
  #peer: Link = this;

  static open(addresses: Addresses): [client: Link, server: Link] {
    const [client, server] = [new Link(), Object.assign(new Link(), addresses)];
    client.#peer = server;
    server.#peer = client;
    return [client, server];
  }

  override _read(): void {}

  override _write(chunk: Buffer, _encoding: string, done: () => void): void {
    this.#deliver(chunk);
    done();
  }

  override _final(done: () => void): void {
    this.#deliver(null);
    done();
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    if (!this.writableFinished) this.#deliver(null);
    done(error);
  }

  address(): object {
    const { localAddress: address, localPort: port, remoteFamily: family } = this as Partial<Addresses>;
    return { address, port, family };
  }

  setTimeout = () => this;
  setNoDelay = () => this;
  setKeepAlive = () => this;
  ref = () => this;
  unref = () => this;

  /** As on a socket, the peer does not run within the write. Fake timers leave promises alone. */
  #deliver(chunk: Buffer | null): void {
    void Promise.resolve().then(() => this.#peer.destroyed || this.#peer.push(chunk));
  }
}
