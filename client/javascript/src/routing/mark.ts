/**
 * The mark of a test run, which SDKs copy from AWS_SDK_UA_APP_ID to their User-Agent. A Trinamo server that is not part of
 * the run rejects marked changes. `runtime/trinamo/base/run_mark.py` describes the form.
 */

import { performance } from "node:perf_hooks";
import { crc32 } from "node:zlib";

const MARK = /trinamo-([0-9a-f]{11})-\d{1,5}((?:-[0-9a-f]{4})*)/;
const SIZE_MAX = 50; // SDKs warn of a longer app ID
const THIS_MACHINE = ["localhost", "127.0.0.1", "::1", "0.0.0.0"];
const DEFAULT_PORTS = ["80", "443"]; // a Host header omits them

/** Returns the start of the run to which this process belongs, in milliseconds since 1970. */
export function runBegan(): number {
  const { TRINAMO_TESTS_BEGAN = "", AWS_SDK_UA_APP_ID = "" } = process.env;
  if (/^\d+$/.test(TRINAMO_TESTS_BEGAN)) return Number(TRINAMO_TESTS_BEGAN);
  const [, began] = MARK.exec(AWS_SDK_UA_APP_ID) ?? [];
  return began ? Number.parseInt(began, 16) : Math.floor(performance.timeOrigin);
}

/** Each of `others` is a host, or `host:port`. The mark also lists the servers of this process's own mark. */
export function markOf(server: URL, others: string[]): string {
  const [, , outer = ""] = MARK.exec(process.env.AWS_SDK_UA_APP_ID ?? "") ?? [];
  const servers = new Set([...[server.host, ...others].map(digestOf), ...outer.split("-").slice(1)]);
  const port = (THIS_MACHINE.includes(split(server.host).host) && server.port) || 0;
  return ["trinamo", runBegan().toString(16).padStart(11, "0"), port, ...servers].join("-");
}

/** Returns the mark, after the project's own ID if there is room for both. */
export function appId(given: string | undefined, mark: string): string {
  const own = (given ?? "").replace(MARK, "").replace(/\.+$/, "");
  return own && own.length + mark.length < SIZE_MAX ? `${own}.${mark}` : mark;
}

function digestOf(address: string): string {
  const { host, port } = split(address);
  const text = `${THIS_MACHINE.includes(host) ? "" : host}:${DEFAULT_PORTS.includes(port) ? "" : port}`;
  return (crc32(text) & 0xffff).toString(16).padStart(4, "0");
}

function split(address: string): { host: string; port: string } {
  const [, host = "", port = ""] = /^\[?(.*?)\]?(?::(\d+))?$/.exec(address.toLowerCase()) ?? [];
  return { host, port };
}
