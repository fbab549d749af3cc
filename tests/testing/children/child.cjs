// Deletes an item at the URL in its argument or in DDB_ENDPOINT, or else at that of its profile.
const { DynamoDB } = require("@aws-sdk/client-dynamodb");

const db = new DynamoDB({ endpoint: process.argv[2] ?? process.env.DDB_ENDPOINT });
db.deleteItem({ TableName: "notes", Key: { id: { S: "work" } } }).catch((error) => console.log(String(error)));
