const { DynamoDB } = require("@aws-sdk/client-dynamodb");
const outside = require("./outside.js");

const db = new DynamoDB({});
const increment = {
  TableName: "notes",
  Key: { id: { S: "a" } },
  UpdateExpression: "ADD hits :one",
  ExpressionAttributeValues: { ":one": { N: "1" } },
};

exports.withEffect = async (name) => {
  await db.updateItem(increment);
  await outside[name]();
};

exports.withScratchFile = async () => {
  outside.scratch();
  await db.updateItem(increment);
};

exports.withErrorFile = async () => {
  try {
    await db.putItem({ TableName: "notes", Item: { id: { S: "b" } } });
  } catch (error) {
    outside.saveError();
    throw error;
  }
};
