// The dialogs that make a table, copy one, and add an index.

import { count, h, render } from "./dom.js";
import { call, readAll, writeAll } from "./api.js";
import { showCode } from "./code.js";
import { attempt, boundInput, checkbox, field, form, notice, open, select } from "./dialogs.js";
import { keyParts, keyType } from "./query.js";
import { attributeOf } from "./values.js";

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

// A key is a list of attributes. Only that of a GSI can have several.
const noKey = () => [{ name: "", type: "S" }];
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
    const definition = definitionOf(table);
    if (table.copiesItems) await checkItemsFit(like, table);
    await call("CreateTable", definition);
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
    like && h("p.faint", "The duplicate is on-demand. It gets no other settings, such as TTL or vector indexes."),
  ];
  const copyCode = h(
    "button",
    { type: "button", onclick: () => attempt(() => showCode("CreateTable", definitionOf(table))) },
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
    const existing = copyOf(table);
    attributesOf([existing, ...existing.indexes, index]); // throws if the index gives a key attribute another type
    const Create = indexDefinition(index);
    const { ReadCapacityUnits, WriteCapacityUnits } = table.ProvisionedThroughput ?? {}; // zeros if on-demand
    if (ReadCapacityUnits) Create.ProvisionedThroughput = { ReadCapacityUnits, WriteCapacityUnits };
    await call("UpdateTable", {
      TableName: table.TableName,
      AttributeDefinitions: attributesOf([index]),
      GlobalSecondaryIndexUpdates: [{ Create }],
    });
    notice(`The index is being built${ReadCapacityUnits ? ", with the same capacity as its table" : ""}.`);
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

function keyField(label, key, options) {
  const [first, ...others] = key;
  return [
    attributeField(label, first, options),
    ...others.map((each, at) => attributeField(`${label} ${at + 2}`, each, { ...options, required: false })),
  ];
}

// The name and the type of a key attribute.
function attributeField(label, key, { required = false, of = "" } = {}) {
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
  if (table.hasStream) {
    definition.StreamSpecification = { StreamEnabled: true, StreamViewType: table.streamView ?? "NEW_AND_OLD_IMAGES" };
  }
  return definition;
}

function indexDefinition(index) {
  const Projection = { ProjectionType: index.projection };
  if (index.projection === "INCLUDE") {
    const isUnedited = index.copied?.join(", ") === index.included; // a name may contain a comma
    Projection.NonKeyAttributes = isUnedited ? index.copied : index.included.split(",").map((name) => name.trim());
  }
  return { IndexName: index.name, KeySchema: schemaOf(index), Projection };
}

function schemaOf({ partition, sort }) {
  const elements = (key, KeyType) => key.filter(({ name }) => name).map(({ name }) => ({ AttributeName: name, KeyType }));
  return [...elements(partition, "HASH"), ...elements(sort, "RANGE")];
}

function attributesOf(keys) {
  const named = keys.flatMap(({ partition, sort }) => [...partition, ...sort]).filter((key) => key.name);
  const types = new Map(named.map(({ name, type }) => [name, type]));
  const unclear = named.find(({ name, type }) => types.get(name) !== type);
  if (unclear) throw new Error(`${unclear.name} must have the same type in all keys.`);
  return [...types].map(([AttributeName, AttributeType]) => ({ AttributeName, AttributeType }));
}

function copyOf(table) {
  const key = (indexName, role) => {
    const parts = keyParts(table, indexName, role).map(([each]) => ({ name: each.AttributeName, type: keyType(table, each) }));
    return parts.length ? parts : noKey();
  };
  const keys = (indexName) => ({ partition: key(indexName, "HASH"), sort: key(indexName, "RANGE") });
  const index = (kind) => (each) => ({
    ...keys(each.IndexName),
    kind,
    name: each.IndexName,
    projection: each.Projection?.ProjectionType ?? "ALL",
    copied: each.Projection?.NonKeyAttributes,
    included: (each.Projection?.NonKeyAttributes ?? []).join(", "),
  });
  return {
    ...keys(""),
    name: `${table.TableName}-copy`,
    hasStream: Boolean(table.StreamSpecification?.StreamEnabled),
    streamView: table.StreamSpecification?.StreamViewType,
    indexes: [
      ...(table.GlobalSecondaryIndexes ?? []).map(index("global")),
      ...(table.LocalSecondaryIndexes ?? []).map(index("local")),
    ],
    copiesItems: true,
  };
}

// Under another key, items could replace each other. This throws before the duplicate exists, so the user can correct it.
async function checkItemsFit(source, duplicate) {
  const key = attributesOf([duplicate]);
  if (JSON.stringify(key) === JSON.stringify(attributesOf([copyOf(source)]))) return;
  const seen = new Set();
  let lost = 0;
  for await (const items of readAll(source.TableName)) {
    for (const item of items) {
      const values = key.map((each) => attributeOf(item, each.AttributeName)?.[each.AttributeType]);
      const text = JSON.stringify(values);
      if (!values.every(Boolean) || seen.has(text)) lost += 1;
      seen.add(text);
    }
  }
  if (lost) {
    throw new Error(
      `The duplicate would lack ${count(lost, "item")}. Each item needs a unique key of the chosen type. ` +
        'Choose another key, or turn off "Copy its items".',
    );
  }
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
