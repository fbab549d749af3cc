// The ways in which code reaches the world outside its process. Each leaves its label there.
import { execFile, execFileSync } from "node:child_process";
import { randomUUID } from "node:crypto";
import dgram from "node:dgram";
import { once } from "node:events";
import fs, { appendFileSync } from "node:fs";
import { appendFile, open, rm } from "node:fs/promises";
import http from "node:http";
import http2 from "node:http2";
import net from "node:net";
import { finished } from "node:stream/promises";
import { promisify } from "node:util";
import { Worker } from "node:worker_threads";
import { ClassicLevel } from "classic-level";

const { WEB_PORT, H2_PORT, UDP_PORT, NEIGHBOR } = process.env;
const JOURNAL = "journal.txt";
const web = { host: "127.0.0.1", port: WEB_PORT };
const opened = {};

function get(options, label) {
  return new Promise((resolve, reject) => {
    http.get({ ...options, path: `/${label}` }, (response) => response.resume().on("end", resolve)).on("error", reject);
  });
}

export async function connect() {
  opened.descriptor = fs.openSync(JOURNAL, "a");
  opened.handle = await open(JOURNAL, "a");
  opened.stream = fs.createWriteStream(JOURNAL, { flags: "a" });
  opened.store = new ClassicLevel("store");
  opened.agent = new http.Agent({ keepAlive: true });
  opened.socket = net.connect(web).resume();
  opened.udp = dgram.createSocket("udp4");
  opened.session = http2.connect(`http://127.0.0.1:${H2_PORT}`);
  await Promise.all([opened.store.open(), once(opened.socket, "connect"), once(opened.session, "connect")]);
  await get({ ...web, agent: opened.agent }, "connect");
}

export async function disconnect() {
  for (const each of [opened.agent, opened.socket, opened.session]) each.destroy();
  await Promise.all([opened.handle, opened.stream, opened.store, opened.udp].map((each) => each.close()));
}

export const ways = {
  sync: (label) => appendFileSync(JOURNAL, `${label}\n`),
  callback: (label) => promisify(fs.appendFile)(JOURNAL, `${label}\n`),
  promise: (label) => appendFile(JOURNAL, `${label}\n`),
  newStream: (label) => finished(fs.createWriteStream(JOURNAL, { flags: "a" }).end(`${label}\n`)),
  openStream: (label) => new Promise((resolve) => opened.stream.write(`${label}\n`, resolve)),
  descriptor: (label) => fs.writeSync(opened.descriptor, `${label}\n`),
  handle: (label) => opened.handle.write(`${label}\n`),
  removal: (label) => rm(label.startsWith("usual") ? "uploads/old" : "uploads", { recursive: true, force: true }),
  child: (label) => promisify(execFile)("node", ["tools/note.cjs", label]),
  syncChild: (label) => execFileSync("node", ["tools/note.cjs", label]),
  signal: () => process.kill(Number(NEIGHBOR), "SIGUSR2"),
  thread: (label) => once(new Worker("./tools/note.cjs", { argv: [label], execArgv: [] }), "exit"),
  request: (label) => get({ ...web, agent: false }, label),
  pooled: (label) => get({ ...web, agent: opened.agent }, label),
  fetch: async (label) => (await fetch(`http://127.0.0.1:${WEB_PORT}/${label}`, { method: "POST", body: "{}" })).text(),
  unix: (label) => get({ socketPath: "neighbor.sock", agent: false }, label),
  openSocket(label) {
    opened.socket.write(`GET /${label} HTTP/1.1\r\nHost: neighbor\r\n\r\n`);
    return once(opened.socket, "data");
  },
  http2: (label) => once(opened.session.request({ ":path": `/${label}` }).resume(), "end"),
  udp: (label) => promisify(opened.udp.send).call(opened.udp, label, Number(UDP_PORT), "127.0.0.1"),
  store: (label) => opened.store.put(`${label} ${randomUUID()}`, ""),
};
