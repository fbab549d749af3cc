/** Sends requests to the control API. It uses no timers and no `fetch`, because tests replace them. */

import type { Agent } from "node:http";
import type { Socket } from "node:net";
import { shared } from "../routing/shared.js";

export const TIMEOUT_MS = 60_000;

export function control<T>(
  server: URL,
  method: string,
  path: string,
  body?: object,
  agent?: Agent,
  onSocket?: (socket: Socket) => void,
): Promise<T> {
  const { token } = shared;
  const headers = { "Content-Type": "application/json", ...(token && { Authorization: `Bearer ${token}` }) };
  return new Promise((resolve, reject) => {
    const unreachable = (error: Error) =>
      reject(new Error(`trinamo: the server at ${server.origin} does not answer: ${error.message}`));
    // A kept connection might have been closed while a test blocked the event loop.
    const options = { method, headers, agent: agent ?? false, timeout: TIMEOUT_MS };
    const request = shared.request(`${server.origin}/_trinamo/${path}`, options, (response) => {
      let text = "";
      response.setEncoding("utf8").on("error", unreachable);
      response.on("data", (part) => {
        text += part;
      });
      response.on("end", () => {
        const answer = parse(text);
        if (answer && response.statusCode && response.statusCode < 300) resolve(answer as T);
        else reject(new Error(`trinamo: ${answer?.error ?? `${server.origin} is not a Trinamo server`}`));
      });
    });
    request.on("timeout", () => request.destroy(new Error("timeout"))).on("error", unreachable);
    if (onSocket) request.on("socket", onSocket);
    request.end(body && JSON.stringify(body));
  });
}

function parse(text: string): { error?: string } | undefined {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}
