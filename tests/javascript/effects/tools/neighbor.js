// Stands in for the services beside an application. It prints its addresses, and notes each message in journal.txt.
import dgram from "node:dgram";
import { once } from "node:events";
import { appendFileSync } from "node:fs";
import http from "node:http";
import http2 from "node:http2";

const note = (line) => appendFileSync("journal.txt", `${line}\n`);

function respond(request, response) {
  note(request.url.slice(1));
  if (request.method === "POST") response.setHeader("Connection", "close"); // or the tests would share a connection
  response.end("{}");
}

const web = http.createServer({ keepAliveTimeout: 0 }, respond).listen(0, "127.0.0.1");
const unix = http.createServer(respond).listen("neighbor.sock");
const h2 = http2.createServer(respond).listen(0, "127.0.0.1");
const udp = dgram.createSocket("udp4", (message) => note(message)).bind(0, "127.0.0.1");
process.on("SIGUSR2", () => note("signal"));

await Promise.all([web, unix, h2, udp].map((each) => once(each, "listening")));
const [WEB_PORT, H2_PORT, UDP_PORT] = [web, h2, udp].map((each) => String(each.address().port));
console.log(JSON.stringify({ WEB_PORT, H2_PORT, UDP_PORT, NEIGHBOR: String(process.pid) }));
