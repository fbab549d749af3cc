"""The configurations of jest-dynalite, jest-dynamodb and vitest-dynamodb-lite are read as they are."""

import json

import pytest

from templates.declaring import KEYED, Project
from toolchains import needs

BOOKS = {"TableName": "books", **KEYED}
UNITS = {"ProvisionedThroughput": {"ReadCapacityUnits": 2, "WriteCapacityUnits": 3}}
INDEX = {"IndexName": "again", "KeySchema": BOOKS["KeySchema"], "Projection": {"ProjectionType": "ALL"}}
TITLE = {"AttributeName": "title", "AttributeType": "S"}


def literal(folder, changes):
    return Project(folder, {"vitest-dynamodb-lite-config.json": {"tables": [BOOKS | changes], "basePort": 1}})


@pytest.mark.parametrize(
    ("changes", "fix"),
    [
        (UNITS | {"BillingMode": "PROVISIONED", "GlobalSecondaryIndexes": [INDEX]}, "gets the table's"),
        ({"GlobalSecondaryIndexes": [INDEX | UNITS]}, "of the GSI again is left out"),
        (UNITS, "its ProvisionedThroughput is left out"),
        ({"AttributeDefinitions": [*BOOKS["AttributeDefinitions"] * 2, TITLE]}, "definition of title"),
        ({"StreamSpecification": {"StreamViewType": "KEYS_ONLY"}}, "StreamEnabled is set"),
    ],
)
def test_a_table_that_only_an_emulator_accepts_is_corrected_with_a_note(changes, fix, tmp_path):
    (note,) = literal(tmp_path, changes).read().notes
    assert fix in note


def test_data_becomes_items(tmp_path):
    initial = literal(tmp_path, {"data": [{"isbn": "1", "parts": [1.5, True, None, {"S": "x"}]}]}).read()
    parts = [{"N": "1.5"}, {"BOOL": True}, {"NULL": True}, {"M": {"S": {"S": "x"}}}]
    assert list(initial.tables[0].items) == [{"isbn": {"S": "1"}, "parts": {"L": parts}}]
    assert initial.notes == []
    assert "are not a list of objects" in literal(tmp_path, {"data": ["1"]}).refusal()


@pytest.mark.slow
@needs("node")
@pytest.mark.parametrize(
    ("name", "export"),
    [
        ("jest-dynamodb-config.js", "module.exports = async () => ({ tables, port: 1 });"),
        ("jest-dynalite-config.mjs", "export default { tables: async () => tables };"),
    ],
)
def test_node_evaluates_a_computed_configuration(name, export, tmp_path):
    text = f"""
        console.log("noise"); setInterval(() => {{}}, 1000);
        const data = [{{ isbn: "1", tags: new Set([7]), cover: Buffer.from("a"), sold: 10n ** 20n }}];
        const tables = [{{ ...{json.dumps(BOOKS)}, TableName: process.env.SHELF, data }}];
        {export}
    """
    (table,) = Project(tmp_path, {name: text}).read(environment={"SHELF": "novels"}).tables
    item = {"isbn": {"S": "1"}, "tags": {"NS": ["7"]}, "cover": {"B": "YQ=="}, "sold": {"N": str(10**20)}}
    assert (table.name, list(table.items)) == ("novels", [item])


@pytest.mark.slow
@needs("node")
@pytest.mark.parametrize(
    ("text", "reason"),
    [('require("./gone")', "Cannot find module './gone'"), ("process.exit(3)", "status 3")],
)
def test_a_configuration_that_fails_gets_one_line(text, reason, tmp_path):
    assert reason in Project(tmp_path, {"jest-dynalite-config.js": text}).refusal()


@pytest.mark.slow
@needs("node")
def test_a_javascript_configuration_requires_typescript_with_the_compiler_of_the_project(tmp_path):
    files = {
        "jest-dynamodb-config.js": 'module.exports = { tables: require("./tables").tables };',
        "tables.ts": f"exports.tables = [{json.dumps(BOOKS)}] as object[];",
        "node_modules/typescript/index.js": 'exports.transpileModule = (text) => ({ outputText: text.replace(" as object[]", "") });',
    }
    assert Project(tmp_path, files).names() == ["books"]


def test_a_missing_node_is_named(tmp_path, monkeypatch):
    monkeypatch.setenv("PATH", str(tmp_path))
    assert "needs `node`" in Project(tmp_path, {"jest-dynalite-config.js": "module.exports = f()"}).refusal()
