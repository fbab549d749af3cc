// The dialogs that make a table, copy one, and add an index.

import { count, h, render } from "./dom.js";
import { call, readAll, writeAll } from "./api.js";
import { showCode } from "./code.js";
import { boundInput, checkbox, field, form, notice, open, select } from "./dialogs.js";
import { keyType } from "./query.js";

const KEY_TYPES = [
  ["S", "string"],
  ["N", "number"],
  ["B", "binary"],
];
const PROJECTIONS = [
  ["ALL", "all"],
  ["KEYS_ONLY", "keys only"],
  ["INCLUDE", "keys and…"],
];
const KINDS = [
  ["global", "global (GSI)"],
  ["local", "local (LSI), with the table's partition key"],
];
const POLL_MS = 200;

const noKey = () => ({ name: "", type: "S" });
const newIndex = () => ({
  name: "",
  kind: "global",
  partition: noKey(), // not used if it is local
  sort: noKey(),
  projection: "ALL",
  included: "", // attributes, with commas between them
});

// `done(name)` is called when the table is being created. With `like`, it begins as a copy of that table.
export function newTable(done, like) {
  const table = like ? copyOf(like) : { name: "", partition: noKey(), sort: noKey(), hasStream: false, indexes: [] };
  const indexes = h("div");
  const draw = () => {
    const remove = (index) => () => {
      table.indexes = table.indexes.filter((each) => each !== index);
      draw();
    };
    render(
      indexes,
      table.indexes.map((index) => indexFields(index, draw, remove(index))),
    );
  };
  const addIndex = () => {
    table.indexes.push(newIndex());
    draw();
    indexes.lastChild.querySelector("input").focus();
  };
  const create = async () => {
    await call("CreateTable", definitionOf(table));
    if (table.copiesItems) await copyItems(like.TableName, table.name);
    notice(`Table ${table.name} created.`);
    done(table.name);
  };
  draw();
  const howMany = like?.ItemCount === undefined ? "" : ` (${count(like.ItemCount, "item")})`;
  const fields = [
    field("Name", boundInput(table, "name", { required: true, autofocus: true, "aria-label": "Table name" })),
    keyField("Partition key", table.partition, { required: true }),
    keyField("Sort key", table.sort),
    indexes,
    h("button", { type: "button", onclick: addIndex }, "Add index"),
    checkbox("Turn on a stream", table.hasStream, (checked) => (table.hasStream = checked)),
    like && checkbox(`Copy its items${howMany}`, true, (checked) => (table.copiesItems = checked)),
  ];
  const copyCode = h(
    "button",
    { type: "button", onclick: () => showCode("CreateTable", definitionOf(table)) },
    "Copy as code",
  );
  open(like ? `Duplicate ${like.TableName}` : "New table", (close) =>
    form(fields, "Create table", create, close, copyCode),
  );
}

export function addIndex(table, done) {
  const index = newIndex();
  const fields = h("div");
  const draw = () => render(fields, indexFields(index, draw));
  draw();
  const add = async () => {
    await call("UpdateTable", {
      TableName: table.TableName,
      AttributeDefinitions: attributesOf([index]),
      GlobalSecondaryIndexUpdates: [{ Create: indexDefinition(index) }],
    });
    notice("The index is being built.");
    done();
  };
  open(`New GSI for ${table.TableName}`, (close) => form([fields], "Add index", add, close), { table: table.TableName });
}

// -- fields

// `remove` is given if the index belongs to a new table. Only then can it be local.
function indexFields(index, draw, remove) {
  const choice = (name, options) => {
    const onchange = (event) => {
      index[name] = event.target.value;
      draw();
    };
    return select({ value: index[name], onchange, "aria-label": `Index ${name}` }, options);
  };
  const included = { required: true, placeholder: "status, total", "aria-label": "Included attributes" };
  return h(
    "fieldset",
    { key: index },
    h("legend", "Index"),
    field("Name", boundInput(index, "name", { required: true, "aria-label": "Index name" })),
    remove && field("Type", choice("kind", KINDS)),
    index.kind === "global" && keyField("Partition key", index.partition, { required: true, of: "Index: " }),
    keyField("Sort key", index.sort, { required: index.kind === "local", of: "Index: " }),
    field("Projection", choice("projection", PROJECTIONS)),
    index.projection === "INCLUDE" && field("Included", boundInput(index, "included", included)),
    remove && h("button", { type: "button", onclick: remove }, "Remove index"),
  );
}

// The name and the type of a key attribute.
function keyField(label, key, { required = false, of = "" } = {}) {
  const placeholder = required ? "" : "none";
  const name = boundInput(key, "name", { required, placeholder, "aria-label": of + label });
  const onchange = (event) => (key.type = event.target.value);
  return field(
    label,
    h("span.pair", name, select({ value: key.type, onchange, "aria-label": `${of}${label}, type` }, KEY_TYPES)),
  );
}

// -- from the fields to DynamoDB's definition, and back

function definitionOf(table) {
  const indexes = table.indexes.map((index) => (index.kind === "local" ? { ...index, partition: table.partition } : index));
  const global = indexes.filter((index) => index.kind === "global").map(indexDefinition);
  const local = indexes.filter((index) => index.kind === "local").map(indexDefinition);
  const definition = {
    TableName: table.name,
    AttributeDefinitions: attributesOf([table, ...indexes]),
    KeySchema: schemaOf(table),
    BillingMode: "PAY_PER_REQUEST",
  };
  if (global.length) definition.GlobalSecondaryIndexes = global;
  if (local.length) definition.LocalSecondaryIndexes = local;
  if (table.hasStream) definition.StreamSpecification = { StreamEnabled: true, StreamViewType: "NEW_AND_OLD_IMAGES" };
  return definition;
}

function indexDefinition(index) {
  const Projection = { ProjectionType: index.projection };
  if (index.projection === "INCLUDE") {
    Projection.NonKeyAttributes = index.included.split(",").map((name) => name.trim());
  }
  return { IndexName: index.name, KeySchema: schemaOf(index), Projection };
}

function schemaOf({ partition, sort }) {
  const schema = [{ AttributeName: partition.name, KeyType: "HASH" }];
  if (sort.name) schema.push({ AttributeName: sort.name, KeyType: "RANGE" });
  return schema;
}

function attributesOf(keys) {
  const named = keys.flatMap(({ partition, sort }) => [partition, sort]).filter((key) => key.name);
  const types = new Map(named.map(({ name, type }) => [name, type]));
  return [...types].map(([AttributeName, AttributeType]) => ({ AttributeName, AttributeType }));
}

function copyOf(table) {
  const keys = ([partition, sort]) => ({
    partition: { name: partition.AttributeName, type: keyType(table, partition) },
    sort: sort ? { name: sort.AttributeName, type: keyType(table, sort) } : noKey(),
  });
  const index = (kind) => (each) => ({
    ...keys(each.KeySchema),
    kind,
    name: each.IndexName,
    projection: each.Projection?.ProjectionType ?? "ALL",
    included: (each.Projection?.NonKeyAttributes ?? []).join(", "),
  });
  return {
    ...keys(table.KeySchema),
    name: `${table.TableName}-copy`,
    hasStream: Boolean(table.StreamSpecification?.StreamEnabled),
    indexes: [
      ...(table.GlobalSecondaryIndexes ?? []).map(index("global")),
      ...(table.LocalSecondaryIndexes ?? []).map(index("local")),
    ],
    copiesItems: true,
  };
}

async function copyItems(from, to) {
  while ((await call("DescribeTable", { TableName: to }, { background: true })).Table.TableStatus !== "ACTIVE") {
    await new Promise((resolve) => setTimeout(resolve, POLL_MS));
  }
  for await (const items of readAll(from)) {
    await writeAll(
      to,
      items.map((Item) => ({ PutRequest: { Item } })),
    );
  }
}
