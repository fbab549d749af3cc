// A comment names the advice for its line, or the reason why the line is listed.
import { EventEmitter } from "node:events";
import { DynamoDBClient } from "@aws-sdk/client-dynamodb";
import { DynamoDBDocumentClient, ExecuteStatementCommand, paginateQuery, QueryCommand, UpdateCommand } from "@aws-sdk/lib-dynamodb";
import { connect, shared } from "./client.js";

const range = () => ({ TableName: "ships", KeyConditionExpression: "port = :p", ExpressionAttributeValues: { ":p": "Oslo" } });
const reserved = () => ({ TableName: "ships", Key: { id: "1" }, UpdateExpression: "REMOVE status" });

export const real = DynamoDBDocumentClient.from(new DynamoDBClient({}));

export async function ofImport() {
  return (await shared.send(new QueryCommand(range()))).Items; // short_pages
}
export async function ofGetter() {
  return (await connect().send(new QueryCommand(range()))).Items; // short_pages
}
export class Fleet {
  #client;
  constructor(client) {
    this.#client = client;
  }
  async list() {
    return (await this.#client.send(new QueryCommand(range()))).Items; // short_pages
  }
}
export class Harbor {
  #send;
  constructor(client) {
    this.#send = client.send.bind(client);
  }
  async list() {
    return (await this.#send(new QueryCommand(range()))).Items; // short_pages
  }
}
export function lister(client) {
  return async () => (await client.send(new QueryCommand(range()))).Items; // short_pages
}
export async function ofSpy() {
  return (await real.send(new QueryCommand(range()))).Items; // short_pages
}
export async function ofStub() {
  return (await real.send(new QueryCommand(range()))).Items; // short_pages
}
export async function allPages() {
  const items = [];
  for await (const page of paginateQuery({ client: real }, range())) items.push(...page.Items);
  return items;
}
export async function logged(client, log) {
  log.debug(reserved());
  await client.send(new UpdateCommand({ ...reserved(), UpdateExpression: "REMOVE tons" }));
}
export function withCallback(client, done) {
  client.send(new QueryCommand(range())).then((page) => done(page.Items)); // caught at its entry
}
export const bell = new EventEmitter().on("ring", (done) => {
  real.send(new QueryCommand(range())).then((page) => done(page.Items)); // caught at its entry
});
export async function ofFake(client) {
  await client.send(new UpdateCommand(reserved())); // invalid_request
  return (await client.send(new QueryCommand(range()))).Items; // cannot see the mock
}
export async function statement(client) {
  return (await client.send(new ExecuteStatementCommand({ Statement: "SELECT * FROM ships" }))).Items; // PartiQL
}
export async function census(client) {
  await Promise.all(Array.from({ length: 250 }, () => client.send(new UpdateCommand({ ...reserved(), UpdateExpression: "REMOVE tons" }))));
  return (await client.send(new QueryCommand(range()))).Items; // over 200
}
export async function ofMethod(client) {
  return (await client.query(range())).Items; // mocked method
}
export async function ofVersion2(client) {
  await client.update(reserved()).promise(); // mocked method
}
export async function ofMethodAboveSend(client) {
  return (await client.query(range())).Items; // short_pages
}
export async function twiceAtOnce(client) {
  const all = async () => {
    const items = [];
    let page;
    do {
      page = await client.send(new QueryCommand({ ...range(), ExclusiveStartKey: page?.LastEvaluatedKey }));
      items.push(...page.Items);
    } while (page.LastEvaluatedKey);
    return items;
  };
  return Promise.all([1, 2].map(all));
}
