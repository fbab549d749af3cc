import dynamoose from "dynamoose";

const Author = dynamoose.model("authors", { id: String });

test.each(["ann", "bob"])("a model has an empty table in the test of %s", async (id) => {
  await Author.create({ id });
  expect((await Author.scan().exec()).map((each) => each.id)).toEqual([id]);
});
