import { fastify } from "../src/injected.js";

test("inject", async () => {
  const posted = await fastify.inject({ method: "POST", url: "/posts", payload: { topic: "tea", id: "1" } });
  expect(posted.statusCode).toBe(201);
  expect((await fastify.inject("/posts?topic=tea")).json()[0].id).toBe("1");
  expect((await fastify.inject({ url: "/paged" })).statusCode).toBe(200);
});

test("the other forms of inject", async () => {
  const headers = { word: "tea" };
  const responses = [
    await fastify.inject().get("/echo").headers(headers),
    await fastify.inject("/echo").headers(headers).end(),
    await fastify.inject({ url: "/echo", headers }).end(),
    await new Promise((resolve) => fastify.inject({ url: "/echo", headers }, (_, response) => resolve(response))),
  ];
  expect(responses.map((each) => each.body)).toEqual(["tea", "tea", "tea", "tea"]);
});
