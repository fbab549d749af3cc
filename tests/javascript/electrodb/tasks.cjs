// `node tasks.cjs URL write|read` uses a table with ElectroDB's default formats.
const { DynamoDBClient } = require("@aws-sdk/client-dynamodb");
const { Entity } = require("electrodb");

const [endpoint, command] = process.argv.slice(2);
const credentials = { accessKeyId: "test", secretAccessKey: "test" };
const client = new DynamoDBClient({ endpoint, region: "us-east-1", credentials });
const tasks = new Entity(
  {
    model: { service: "Board", entity: "Task", version: "1" },
    attributes: {
      team: { type: "string" },
      rank: { type: "number", padding: { length: 4, char: "0" } },
      title: { type: "string" },
      owner: { type: "string" },
      due: { type: "string" },
      note: { type: "string" },
    },
    indexes: {
      byTeam: { pk: { field: "pk", composite: ["team"] }, sk: { field: "sk", composite: ["rank", "title"] } },
      byOwner: { index: "gsi1", pk: { field: "gpk", composite: ["owner"] }, sk: { field: "gsk", composite: ["due"] } },
    },
  },
  { client, table: "board" },
);
const team = "Web $ Ops";
const day = (number) => new Date(Date.UTC(2026, 2, number)).toISOString();

async function write() {
  for (const [rank, title] of [[2, "Learn C#"], [10, "Ship It"], [11, "Rest"]]) {
    await tasks.create({ team, rank, title, owner: "Ann", due: day(rank) }).go();
  }
}

async function read() {
  const results = await Promise.all([
    tasks.query.byTeam({ team }).go(),
    tasks.query.byOwner({ owner: "Bob" }).gte({ due: day(10) }).go(),
    tasks.get({ team, rank: 12, title: "Try F#" }).go(),
  ]);
  console.log(JSON.stringify(results.map((result) => result.data)));
}

({ write, read })[command]();
