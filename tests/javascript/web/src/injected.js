// A comment names the finding for its line.
import Fastify from "fastify";
import { db, range } from "./table.js";

export const fastify = Fastify();
fastify.post("/posts", async (request, reply) => {
  await db.put({ TableName: "posts", Item: request.body });
  return reply.code(201).send();
});
fastify.get("/posts", async (request) => {
  const page = await db.query(range(request.query.topic)); // confirmed
  return page.Items;
});
fastify.get("/paged", async (_, reply) => {
  const page = await db.query(range("tea")); // correct
  if (page.LastEvaluatedKey) reply.header("X-Next-Cursor", page.LastEvaluatedKey.id);
  return page.Items;
});
fastify.get("/echo", async (request) => request.headers.word);
