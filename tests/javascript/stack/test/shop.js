const { DynamoDB } = require("@aws-sdk/client-dynamodb");
const { DynamoDBDocument } = require("@aws-sdk/lib-dynamodb");

const db = DynamoDBDocument.from(new DynamoDB({}));

exports.test = globalThis.test ?? require("node:test").test;
exports.db = db;
exports.order = (id, more) => db.put({ TableName: process.env.ORDERS, Item: { id, ...more } });
exports.sums = async () => {
  const { Items } = await db.scan({ TableName: process.env.SUMS });
  return JSON.stringify(Items.filter((each) => each.n).map((each) => `${each.id} ${each.n}`).sort());
};
