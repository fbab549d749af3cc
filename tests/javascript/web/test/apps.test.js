import { once } from "node:events";
import http from "node:http";
import supertest from "supertest";
import { hono, server, waiters } from "../src/apps.js";

const post = (id) => supertest(server).post("/posts").send({ topic: "tea", id }).expect(201).expect("Location", `/posts/${id}`);

test("hono", async () => {
  expect((await hono.request("/health")).status).toBe(200);
  await post("1");
  expect((await (await hono.request("/posts")).json())[0].id).toBe("1");
});

test("express", async () => {
  await Promise.all([post("1"), post("2")]);
  expect((await supertest(server).get("/posts?topic=tea").expect(200)).body[0].id).toBe("1");
});

test("an effect that only a repeat has", async () => {
  await post("1");
  await post("2");
  await supertest(server).get("/audited").expect(200);
});

test("a response without an end", async () => {
  const listening = server.listen(0, "127.0.0.1");
  await once(listening, "listening");
  const [response] = await once(http.get(`http://127.0.0.1:${listening.address().port}/events`), "response");
  expect(String(await once(response, "data"))).toContain("first");
  response.destroy();
  listening.close();
});

test("an unhandled error that only a repeat has", async () => {
  await post("1");
  await supertest(server).get("/strict").expect(200);
});

const until = async (isMet) => {
  while (!isMet()) await new Promise(setImmediate);
};

test("a server sees that the test has stopped waiting", async () => {
  const listening = server.listen(0, "127.0.0.1");
  await once(listening, "listening");
  const request = http.get(`http://127.0.0.1:${listening.address().port}/next`).on("error", () => {});
  await until(() => waiters.size);
  request.destroy();
  await until(() => !waiters.size);
  listening.close();
});

test("a cursor in a header", async () => {
  await post("1");
  await supertest(server).get("/paged").expect(200);
  expect((await hono.request("/paged")).status).toBe(200);
});
