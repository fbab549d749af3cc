import unnamed, { api, arrow, Counter, connect, declared, handlerFor } from "../src/entries";

let connection;
beforeEach(async () => {
  connection = await connect("a");
});

test("functions", async () => {
  await declared("a");
  await arrow("b");
  await unnamed("c");
});

test("classes", async () => {
  const counter = new Counter();
  expect(counter).toBeInstanceOf(Counter);
  await counter.method("a");
  await counter.inherited("b");
  await counter.field("c");
  await Counter.shared("d");
});

test("objects and factories", async () => {
  await api.hits.nested("b");
  await connection.count();
  await handlerFor("c")();
});
