// Stands for a library that sends later.
const http = require("node:http");

const options = { host: "127.0.0.1", port: process.env.WEB_PORT, method: "POST", agent: false };
const [forWorker, forExit] = [[], []];
let wake;

function send(text) {
  return new Promise((resolve, reject) => {
    http.request(options, (response) => response.resume().on("end", resolve)).on("error", reject).end(text);
  });
}

async function flush(texts) {
  while (texts.length) await send(texts.pop()).catch(() => {});
}

async function work() {
  for (;;) await new Promise((resolve) => (wake = resolve)).then(() => flush(forWorker));
}

work();
process.on("beforeExit", () => flush(forExit));
exports.send = send;
exports.queueForWorker = (text) => wake(forWorker.push(text));
exports.queueForExit = (text) => void forExit.push(text);
