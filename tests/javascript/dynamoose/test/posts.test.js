import request from "supertest";
import { key, like, methods, Post, server, vote } from "../src/posts.js";

test("the first use of the model", async () => {
  await vote();
});

test("a returned promise, and the test's own request", async () => {
  await like();
  await Post.update(key, { $ADD: { likes: 1 } });
});

test("a server", async () => {
  await request(server).post("/").expect(200);
});

test.each(Object.keys(methods))("%s", async (name) => {
  await methods[name]();
});
