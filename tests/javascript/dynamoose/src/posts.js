import http from "node:http";
import dynamoose from "dynamoose";

export const Post = dynamoose.model("posts", { topic: String, id: { type: String, rangeKey: true }, likes: Number });
export const key = { topic: "tea", id: "a" };

export async function vote() {
  const post = await Post.get(key, { consistent: true });
  return Post.update(key, { likes: (post?.likes ?? 0) + 1 }); // race
}

export const like = () => Post.update(key, { $ADD: { likes: 1 } }); // lost_answer

export const server = http.createServer((_, response) => {
  Post.update(key, { $ADD: { likes: 2 } }).then(() => response.end()); // lost_answer
});

export const methods = {
  create: () => Post.create({ ...key }, { overwrite: true }),
  save: () => new Post({ ...key }).save(),
  get: () => Post.get(key),
  query: () => Post.query("topic").eq("tea").all().exec(),
  scan: () => Post.scan().all().exec(),
  batchGet: () => Post.batchGet([key]),
  batchPut: () => Post.batchPut([{ ...key }]),
  batchDelete: () => Post.batchDelete([key]),
  transaction: () => dynamoose.transaction([Post.transaction.delete(key)]),
  delete: () => Post.delete(key),
};
