// A comment names the finding for its line.
import "source-map-support/register";
import { appendFileSync } from "node:fs";
import express from "express";
import { Hono } from "hono";
import { db, range } from "./table.js";

export const hono = new Hono()
  .get("/health", (context) => context.text("ok"))
  .get("/posts", async (context) => {
    const page = await db.query(range("tea")); // confirmed
    return context.json(page.Items);
  });

export const server = express().use(express.json());
server.post("/posts", async (request, response) => {
  await db.put({ TableName: "posts", Item: request.body });
  response.status(201).set("Location", `/posts/${request.body.id}`).end();
});
server.get("/posts", async (request, response) => {
  const page = await db.query(range(request.query.topic)); // confirmed
  response.json(page.Items);
});
server.get("/audited", async (_, response) => {
  const page = await db.query(range("tea"));
  if (page.LastEvaluatedKey) appendFileSync("truncated.txt", "truncated\n");
  response.json(page.Items);
});
server.get("/events", async (_, response) => {
  await db.get({ TableName: "posts", Key: { topic: "tea", id: "1" } });
  response.type("text/event-stream").write("data: first\n\n");
});
server.get("/strict", (_, response) => {
  void db.query(range("tea")).then((page) => {
    if (page.LastEvaluatedKey) throw new Error("nothing catches this");
    response.json(page.Items);
  });
});
export const waiters = new Set();
server.get("/next", (_, response) => {
  response.on("close", () => waiters.delete(response));
  waiters.add(response);
});
server.get("/paged", async (_, response) => {
  const page = await db.query(range("tea")); // correct
  if (page.LastEvaluatedKey) response.links({ next: `/paged?after=${page.LastEvaluatedKey.id}` });
  response.json(page.Items);
});
hono.get("/paged", async (context) => {
  const page = await db.query(range("tea")); // correct
  context.header("X-Next-Cursor", page.LastEvaluatedKey?.id);
  return context.json(page.Items);
});
