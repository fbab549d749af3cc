"""The tables of Amplify's models, in both generations."""

import pytest

from templates.declaring import KEYED, Project, resource

SCHEMA = """
# type Draft @model { id: ID! }
type Book
  @auth(rules: [{ allow: owner }])
  @model {
  isbn: ID!
}
type Cover { url: String }
type Rental @model @mapsTo(name: "Loan") { isbn: ID! }
"""
API = "amplify/backend/api/library"
GEN_1 = {
    "amplify/cli.json": {"features": {}},
    "amplify/backend/backend-config.json": {},
    f"{API}/schema.graphql": SCHEMA,
}
STORAGE = {
    "amplify/backend/storage/s/s-cloudformation-template.json": {"Resources": {"T": resource("shelves")}}
}


def built(*models):
    def stack(model):
        url = f"https://s3.amazonaws.com/bucket/key/stacks/{model}.json"
        return {"Type": "AWS::CloudFormation::Stack", "Properties": {"TemplateURL": url}}

    files = {
        f"{API}/build/cloudformation-template.json": {"Resources": {each: stack(each) for each in models}}
    }
    for each in models:
        files[f"{API}/build/stacks/{each}.json"] = {"Resources": {"Table": resource(f"{each}-id-dev")}}
    return files


def test_a_built_api_has_a_table_for_each_model(tmp_path):
    initial = Project(tmp_path, GEN_1 | STORAGE | built("Book", "Loan")).read("amplify")
    assert [each.name for each in initial.tables] == ["shelves", "Book-id-dev", "Loan-id-dev"]
    assert "gql-compile" not in str(initial.notes)


@pytest.mark.parametrize(("files", "missing"), [(STORAGE, "Book, Loan"), (built("Book"), "Loan")])
def test_a_model_that_the_build_lacks_is_named(tmp_path, files, missing):
    note = f"{API}/schema.graphql: there is no table for {missing}: run `amplify api gql-compile`"
    assert note in Project(tmp_path, GEN_1 | files).read("amplify").notes


@pytest.mark.parametrize("path", ["amplify", "amplify/backend", ".", f"{API}/schema.graphql"])
def test_the_error_for_a_schema_alone_names_the_command(tmp_path, path):
    error = Project(tmp_path, GEN_1).refusal(path)
    assert "schema.graphql" in error
    assert "run `amplify api gql-compile`" in error


def test_a_broken_api_stops_the_start(tmp_path):
    broken = {f"{API}/build/cloudformation-template.json": '{"Resources": '}
    assert "build/cloudformation-template.json:1: this is not JSON" in Project(
        tmp_path, GEN_1 | STORAGE | broken
    ).refusal("amplify")


MODEL = {
    "ServiceToken": {"Fn::ImportValue": "manager"},
    "tableName": {"Fn::Sub": ["Book-${api}-NONE", {"api": "id"}]},
    "attributeDefinitions": [{"attributeName": "isbn", "attributeType": "S"}],
    "keySchema": [{"attributeName": "isbn", "keyType": "HASH"}],
    "provisionedThroughput": {"ReadCapacityUnits": 2, "WriteCapacityUnits": 3},
    "streamSpecification": {"streamViewType": "KEYS_ONLY"},
    "sseSpecification": {"sseEnabled": True},
    "replaceTableUponGsiUpdate": True,
}
GEN_2 = {
    "amplify/backend.ts": "",
    "amplify/package.json": {"type": "module"},
    "amplify/data/resource.ts": "f('covers/*')\na.schema({\n 'Book': a\n .model({}),\n // Draft: a.model({}),\n}) /* end */",
}


def test_gen_2_has_its_tables_and_triggers_in_the_assembly_beside_it(tmp_path):
    mapping = {
        "EventSourceArn": {"Fn::GetAtt": ["BookTable", "TableStreamArn"]},
        "FunctionName": "index",
        "StartingPosition": "LATEST",
    }
    resources = {
        "BookTable": {"Type": "Custom::AmplifyDynamoDBTable", "Properties": MODEL},
        "Changes": {"Type": "AWS::Lambda::EventSourceMapping", "Properties": mapping},
    }
    assembly = {
        ".amplify/artifacts/cdk.out/manifest.json": {},
        ".amplify/artifacts/cdk.out/data.template.json": {"Resources": resources},
    }
    initial = Project(tmp_path, GEN_2 | assembly).read("amplify")
    [table], [(trigger, _)] = initial.tables, initial.triggers
    assert table.creation == {
        "TableName": "Book-id-NONE",
        "KeySchema": KEYED["KeySchema"],
        "AttributeDefinitions": KEYED["AttributeDefinitions"],
        "ProvisionedThroughput": MODEL["provisionedThroughput"],
        "StreamSpecification": {"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"},
        "SSESpecification": {"Enabled": True},
    }
    assert (trigger.table, initial.notes) == ("Book-id-NONE", [])


def test_gen_2_without_a_build_names_the_command(tmp_path):
    start = "amplify/data/resource.ts: there is no table for Book: run `npx ampx sandbox --once`"
    assert Project(tmp_path, GEN_2).refusal("amplify").startswith(start)
