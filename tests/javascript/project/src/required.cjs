// CommonJS that no compiler has written. Only the results tell the faulty functions from the correct ones.
const { DynamoDB } = require("@aws-sdk/client-dynamodb");

const db = new DynamoDB({ maxAttempts: 1 });
const lookup = (id) => ({ TableName: "notes", Key: { id: { S: id } } });

function Notes() {}
Notes.prototype.has = (id) => db.getItem(lookup(id)).then(({ Item }) => !!Item, () => false); // hidden

async function route(request) {
  const { id } = await request.json();
  return db.getItem(lookup(id)).then(({ Item }) => new Response(Item.id.S), () => new Response("", { status: 503 }));
}

async function controller(id, response) {
  await db.getItem(lookup(id)).then(({ Item }) => response.status(Item ? 200 : 404), () => response.status(503));
}

async function carelessController(id, response) {
  await db.getItem(lookup(id)).then(({ Item }) => response.status(Item ? 200 : 404), () => response.status(404)); // hidden
}

function withCallback(id, done) {
  db.getItem(lookup(id), done);
}

module.exports = { Notes, route, controller, carelessController, withCallback };
