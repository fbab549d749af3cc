// Sends the requests of a handler's SDK to the endpoint variables, which SDK v2 and early releases of v3 ignore.
// Node.js preloads this file, so it also applies to the handler's worker threads and forks.
"use strict";
const http = require("node:http");
const http2 = require("node:http2");
const https = require("node:https");

const AWS_HOST = /\.(amazonaws\.(com|com\.cn|eu)|api\.aws|on\.aws)(:\d+)?$/i;
const SIGNED_SERVICE = /\/([\w-]+)\/aws4_request/;
const ORIGIN = /^https?:\/\/[^/]+/;
const original = { http: http.request, https: https.request, http2: http2.connect, fetch: globalThis.fetch };

function headerOf(/** @type {http.RequestOptions} */ { headers }, /** @type {string} */ wanted) {
  const header = Object.entries(headers ?? {}).findLast(([name]) => name.toLowerCase() === wanted);
  return header?.[1]?.toString();
}

/** Return the service that a request's signature names, or "" if it is unsigned. */
function serviceOf(/** @type {http.RequestOptions} */ options) {
  const authorization = headerOf(options, "authorization") ?? "";
  return SIGNED_SERVICE.exec(authorization)?.[1] ?? "";
}

/** An SDK signs most requests. Its user agent identifies the others. */
function isSdkRequestToAws(/** @type {http.RequestOptions} */ options) {
  const host = headerOf(options, "host") ?? options.hostname ?? options.host;
  if (!host || !AWS_HOST.test(host)) return false;
  const userAgent = headerOf(options, "user-agent") ?? "";
  return serviceOf(options) !== "" || userAgent.includes("aws-sdk-");
}

/** Return the endpoint that the variables give the request's service, and the request's path there. */
function destinationOf(/** @type {http.RequestOptions} */ options) {
  const variable = `AWS_ENDPOINT_URL_${serviceOf(options).toUpperCase().replaceAll("-", "_")}`;
  const url = new URL(process.env[variable] || String(process.env.AWS_ENDPOINT_URL));
  const prefix = url.pathname.replace(/\/$/, "");
  const path = (options.path ?? "/").replace(ORIGIN, ""); // a request for a proxy has a whole URL as its path
  return { url, path: prefix + path };
}

/** @param {Function} request @returns {(...values: any[]) => http.ClientRequest} */
function redirecting(request) {
  return (...values) => {
    const given = values.find((each) => each?.headers);
    if (!given || !isSdkRequestToAws(given)) return request(...values);
    const { url, path } = destinationOf(given);
    // The Host header stays, because the signature covers it.
    const options = { method: given.method, headers: given.headers, path };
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
