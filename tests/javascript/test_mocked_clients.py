"""Chaos in suites that mock the SDK. Each faulty function has a correct twin."""

import json

import pytest

from bugs.chaos.corpus.running import SARIF, _run_javascript
from bugs.chaos.deployment.deploying import allow, function, table
from templates.declaring import Project
from testing.chaos.chaos_runs import _found

pytestmark = pytest.mark.slow

APP = """\
const db = lib.DynamoDBDocumentClient.from(new low.DynamoDBClient({}));
const TableName = process.env.NOT_SET, Key = { isbn: "1" };
const range = { TableName, KeyConditionExpression: "port = :p", ExpressionAttributeValues: { ":p": undefined } };
const batch = { books: ["1", "2"].map((isbn) => ({ PutRequest: { Item: { isbn } } })) };
async function onePage() {
  return (await db.send(new lib.QueryCommand(range))).Items.map((each) => each.built.getTime());
}
async function allPages() {
  let items = [], page;
  do {
    page = await db.send(new lib.QueryCommand({ ...range, ExclusiveStartKey: page?.LastEvaluatedKey }));
    items.push(...page.Items);
  } while (page.LastEvaluatedKey);
  return items;
}
async function samePage() {
  while ((await db.send(new lib.QueryCommand(range))).LastEvaluatedKey);
}
async function writesOnce() {
  await db.send(new lib.BatchWriteCommand({ RequestItems: batch }));
}
async function writesAll() {
  for (let left = batch; left?.books; ) left = (await db.send(new lib.BatchWriteCommand({ RequestItems: left })))?.UnprocessedItems;
}
async function reservedWord() {
  await db.send(new lib.UpdateCommand({ TableName, Key, UpdateExpression: "REMOVE status" }));
}
async function allowed() {
  await db.send(new lib.UpdateCommand({ TableName: "books", Key, UpdateExpression: "REMOVE tons" }));
}
async function handler() {
  await allowed();
  await db.send(new lib.PutCommand({ TableName: "books", Item: Key }));
}
EXPORT { onePage, allPages, samePage, writesOnce, writesAll, reservedWord, handler };
"""
MOCKS = {
    "stubbed": """
const mock = mocking.mockClient(lib.DynamoDBDocumentClient), count = () => mock.calls().length;
const respond = (responses) => responses.reduce((stub, each) => stub.resolvesOnce(each), mock.reset());
""",
    "replaced": """
RUNNER.mock("@aws-sdk/lib-dynamodb", () => {
  const client = { send: RUNNER.fn() }, Any = function (input) { return input; };
  return { DynamoDBDocumentClient: { from: () => client }, QueryCommand: Any, BatchWriteCommand: Any, UpdateCommand: Any, PutCommand: Any };
});
const { send } = lib.DynamoDBDocumentClient.from(), count = () => send.mock.calls.length;
const respond = (responses) => responses.reduce((stub, each) => stub.mockResolvedValueOnce(each), send.mockReset());
""",
}
TESTS = """
const last = { Items: [{ ship: "Fram", built: new Date(1) }] }, first = { ...last, LastEvaluatedKey: { ship: "Fram" } };
const cases = { onePage: [last], allPages: [last], samePage: [first, last], writesOnce: [undefined], writesAll: [{}], reservedWord: [{}], handler: [{}, {}] };
for (const [name, responses] of Object.entries(cases)) test(name, async () => {
  respond(responses);
  await app[name]();
  expect(count()).toBe(responses.length);
});
"""
EXPECTED = {
    "onePage": "short_pages",
    "samePage": "short_pages",
    "writesOnce": "unprocessed_items",
    "reservedWord": "invalid_request",
    "handler": "missing_permission",
}


@pytest.mark.parametrize("runner", ["vitest", pytest.param("jest", marks=pytest.mark.soak)])
def test_only_the_faulty_twins_get_advice(tmp_path, workspace, runner):
    load, export, api = {
        "vitest": ('import * as {} from "{}";\n', "export", "vi"),
        "jest": ('const {} = require("{}");\n', "module.exports =", "jest"),
    }[runner]
    sdk = load.format("lib", "@aws-sdk/lib-dynamodb") + load.format("low", "@aws-sdk/client-dynamodb")
    functions = {
        name: function(allow("UpdateItem BatchWriteItem"), Handler=f"{name}.handler") for name in MOCKS
    }
    files = {
        "package.json": {"jest": {"setupFilesAfterEnv": ["trinamo/jest"]}},
        "vitest.config.mjs": 'export default { test: { globals: true, setupFiles: ["trinamo/vitest"] } };',
        "template.json": {"Resources": {"Books": table(), **functions}},
    }
    for name, mock in MOCKS.items():
        imports = sdk + load.format("mocking", "aws-sdk-client-mock") + load.format("app", f"./src/{name}.js")
        files[f"src/{name}.js"] = sdk + APP.replace("EXPORT", export)
        files[f"{name}.test.js"] = imports + mock.replace("RUNNER", api) + TESTS
    Project(tmp_path, files)
    status, output = _run_javascript(tmp_path, runner, workspace, chaos=True)
    found = [
        _found(tmp_path, each) for each in json.loads((tmp_path / SARIF).read_text())["runs"][0]["results"]
    ]
    assert {(each.path, each.function, *each.kinds) for each in found} == {
        (f"src/{name}.js", *each) for name in MOCKS for each in EXPECTED.items()
    }, output
    assert status == 0, output
    assert "chaos examined 14 tests and 16 request sites in 1 extra execution" in output
