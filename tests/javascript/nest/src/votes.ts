import { DynamoDB } from "@aws-sdk/client-dynamodb";
import { DynamoDBDocument } from "@aws-sdk/lib-dynamodb";
import { Injectable } from "@nestjs/common";

const db = DynamoDBDocument.from(new DynamoDB({}));

@Injectable()
export class Votes {
  async add(id: string, count: number) {
    const Key = { topic: "votes", id };
    const { Item } = await db.get({ TableName: "posts", Key, ConsistentRead: true });
    const votes = (Item?.votes ?? 0) + count;
    await db.put({ TableName: "posts", Item: { ...Key, votes } }); // race
    return votes;
  }
}
