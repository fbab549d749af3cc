/** The sandbox of a test file on the server. */

import { uptime } from "node:os";
import timers from "node:timers/promises";
import { control } from "./server/control.js";
import { setVariables } from "./server/start.js";

const SETUP_WAIT_S = 30; // setup code may poll without an end
const POLL_MS = 5;
const pause = timers.setTimeout; // fake timers replace it later

export type Outcome = "passed" | "failed" | "skipped";

export interface Ending {
  test: string;
  outcome: Outcome;
}

export interface Keys {
  id: string;
  AccessKeyId: string;
  SecretAccessKey: string;
}

export class Sandbox {
  /** Undefined until the sandbox is open. */
  keys: Keys | undefined;
  #opening: Promise<Keys> | undefined;
  #setupRequests = 0;

  constructor(
    private readonly server: URL,
    private readonly options: { name: string; region: string },
  ) {}

  /** Creates the sandbox on first use. A file whose tests are all skipped runs no hooks, and could not delete it. */
  open(): Promise<Keys> {
    const body = { ...this.options, advice: false }; // `trinamo run --advice` has its own adviser
    this.#opening ??= control<Keys>(this.server, "POST", "sandboxes", body).then((keys) => {
      setVariables({ AWS_ACCESS_KEY_ID: keys.AccessKeyId, AWS_SECRET_ACCESS_KEY: keys.SecretAccessKey });
      this.keys = keys;
      return keys;
    });
    return this.#opening;
  }

  /** Makes checkpoints wait for a request outside the tests. Libraries create tables at import, and nothing awaits that. */
  trackSetup<T>(response: Promise<T>): Promise<T> {
    this.#setupRequests++;
    return response.finally(() => this.#setupRequests--);
  }

  async checkpoint(): Promise<number> {
    const deadline = uptime() + SETUP_WAIT_S;
    while (this.#setupRequests && uptime() < deadline) await pause(POLL_MS);
    return (await this.#send<{ checkpoint: number }>("POST", "/checkpoint", {})).checkpoint;
  }

  async reset(checkpoint: number, ending?: Ending): Promise<void> {
    await this.#send("POST", "/reset", { checkpoint, ...ending });
  }

  report<T>(): Promise<T> {
    return this.#send("GET", "");
  }

  async delete(): Promise<void> {
    if (this.keys) await this.#send("DELETE", "");
  }

  async #send<T>(method: string, path: string, body?: object): Promise<T> {
    return control(this.server, method, `sandboxes/${(await this.open()).id}${path}`, body);
  }
}
