// Gives the DynamoDB requests of a Node.js handler the caller header, so that a finding of chaos names the handler's line.
// Only `trinamo run --chaos` preloads this file.
"use strict";
const http = require("node:http");
const path = require("node:path");
const { fileURLToPath } = require("node:url");

const DEPTH = 100; // the middleware of the SDK alone has 20 frames
const LINES_MAX = 16; // the server ignores further ones
const FRAME = /^ +at (?:async )?(?:(?:\S*\.)?(\S+?)(?: \[as \S+\])? \()?(.+?):(\d+):\d+\)?$/;
const root = String(process.env.TRINAMO_ROOT);
const { request } = http;

/** Return the project's lines on the stack, as `path:line:function`. The text of a stack has the lines of source maps. */
function projectLines() {
  const limit = Error.stackTraceLimit;
  Error.stackTraceLimit = DEPTH;
  const frames = String(new Error().stack).split("\n");
  Error.stackTraceLimit = limit;
  return frames.flatMap((frame) => {
    const [, name, place = "", line] = FRAME.exec(frame) ?? [];
    const file = place.startsWith("file:") ? fileURLToPath(place) : place;
    const isOwn = file.startsWith(__dirname + path.sep);
    if (!path.isAbsolute(file) || isOwn || file.split(path.sep).includes("node_modules")) return [];
    return [path.relative(root, file).replaceAll(path.sep, "/"), line, name].filter(Boolean).join(":");
  });
}

http.request = (/** @type {any[]} */ ...values) => {
  const sent = Reflect.apply(request, http, values);
  if (String(sent.getHeader("x-amz-target")).startsWith("DynamoDB") && !sent.headersSent) {
    const fields = new URLSearchParams({ trigger: "*" });
    for (const each of projectLines().slice(0, LINES_MAX)) fields.append("at", each);
    sent.setHeader("trinamo-caller", fields.toString());
  }
  return sent;
};
