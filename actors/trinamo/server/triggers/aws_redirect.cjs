// Sends the requests of a handler's SDK to the endpoint variables, which SDK v2 and early releases of v3 ignore.
// Node.js preloads this file, so it also applies to the handler's worker threads and forks.
"use strict";
const http = require("node:http");
const http2 = require("node:http2");
const https = require("node:https");

const AWS_HOST = /\.(amazonaws\.(com|com\.cn|eu)|api\.aws|on\.aws)(:\d+)?$/i;
const original = { http: http.request, https: https.request, http2: http2.connect, fetch: globalThis.fetch };

/** @param {Function} request @returns {(...values: any[]) => http.ClientRequest} */
function redirecting(request) {
  return (...values) => {
    const { method, path = "/", headers, hostname, host } = values.find((each) => each?.headers) ?? {};
    const named = new Map(Object.entries(headers ?? {}).map(([name, value]) => [name.toLowerCase(), value]));
    const service = /\/([\w-]+)\/aws4_request/.exec(named.get("authorization"))?.[1] ?? "";
    const isOfSdk = service || /aws-sdk-/.test(named.get("user-agent"));
    if (!isOfSdk || !AWS_HOST.test(named.get("host") ?? hostname ?? host)) return request(...values);
    const variable = `AWS_ENDPOINT_URL_${service.toUpperCase().replaceAll("-", "_")}`;
    const url = new URL(process.env[variable] || String(process.env.AWS_ENDPOINT_URL));
    // The Host header stays, because the signature covers it. A request for a proxy has a whole URL as its path.
    const options = { method, headers, path: url.pathname.replace(/\/$/, "") + path.replace(/^https?:\/\/[^/]+/, "") };
    const onResponse = values.find((each) => typeof each === "function");
    return (url.protocol === "https:" ? original.https : original.http)(url, options, onResponse);
  };
}

/** An HTTP/2 session does not name its service, and `fetch` cannot keep a Host header. So neither can be redirected. */
function rejectAws(/** @type {string | URL} */ url) {
  const { hostname } = typeof url === "string" ? new URL(url) : url;
  if (AWS_HOST.test(hostname)) throw new Error(`a handler may not reach ${hostname}; give its client a local endpoint`);
}

http.request = redirecting(original.http);
https.request = redirecting(original.https);
http2.connect = (authority, /** @type {any[]} */ ...rest) => {
  rejectAws(authority);
  return original.http2(authority, ...rest);
};
globalThis.fetch &&= async (/** @type {any} */ input, init) => {
  if (new Headers(init?.headers ?? input.headers).get("authorization")?.startsWith("AWS"))
    rejectAws(input.url ?? input);
  return original.fetch(input, init);
};
require("node:module").syncBuiltinESMExports();
