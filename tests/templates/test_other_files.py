"""In a directory, the file of another tool is skipped, and a damaged template is an error."""

import json

import pytest

from templates.declaring import KEYED, KEYS, Project, resource
from trinamo.templates import Given, read_declarations

BOOKS = {"TableName": "books", **KEYED}
STACK = json.dumps({"Description": "café", "Resources": {"T": resource("pens")}}, ensure_ascii=False)
ITEMS = '{"items": {"books": [{"isbn": {"S": "café"}}]}}'
JOB = """
kind: ConfigMap  # was AWS::DynamoDB::Table
data: {TableName: books, size: S}
---
kind: Job
command: |
  aws dynamodb create-table --cli-input-json '{"TableName": "pens", "KeySchema": []}'
"""
OF_OTHER_TOOLS = {
    "job.yaml": JOB,
    "site.yml": "format: !!python/name:fences.code\n",
    "chart.yaml": "{{- if .Values.on }}\nkind: Pod\n{{- end }}\n",
    "keys.yaml": "? [a, b]\n: c\n",
    "loop.yaml": "a: &a [*a]\n",
    "deep.json": "[" * 200 + "]" * 200,
    "words.json": '{"TableName": {"fr": "café"}}'.encode("cp1252"),
    "._books.json": b"\x00\x05\x16\x07\x00\x02\xff\xfe\x80",
    "log.json": '{"level": 1}\n{"level": 2}\n',
    "package.json": {"name": "shop", "module": "dist/index.js"},
    "kustomization.yaml": "resources: [job.yaml]\n",
    "pipeline.yml": "resources:\n  repositories: [{repository: tools}]\nsteps: []\n",
    "azure.json": {"resources": [{"type": "Microsoft.Web/sites"}], "variables": {}},
    "concourse.yml": "resources: [{name: code, type: git}]\njobs: []\n",
    "datadog.yaml": "service: [shop]\n",
    "backup.json": {"tables": ["users", "orders"]},
    "menu.json": {"items": ["tea"]},
    "game.json": {"format_version": 2, "modules": [{"resources": 1}]},
    "lock.json": {"version": 3, "resources": ["a"]},
    "config.json": {"TableName": "books", "Region": "eu-west-1"},
    "outputs.json": {"TableName": "pens"},
    "appsettings.json": {"Table": {"TableName": "books"}},
    "scan.json": {"TableName": "books", "FilterExpression": "a = :a"},
    "strings.json": {"Resources": ["Hello"]},
    "manifest.json": '{"name": "café"}'.encode("cp1252"),
    "api/schema.json": '{"title": "café"}'.encode("cp1252"),
}
DAMAGED = {
    "cut.json": STACK[:-2],
    "early.json": '{"TableName": "pens", "Attr',
    "latin.json": STACK.encode("cp1252"),
    "wide.json": STACK[:-2].encode("utf-16"),
    "quote.json": STACK.replace('"café"', '"café'),
    "two.yaml": f"kind: Pod\n---\n{{TableName: pens, {KEYS}}}\n",
    "tag.yaml": f"TableName: !!python/name:pens\n{KEYS.replace('"PAY_PER_REQUEST",', 'a\n', 1)}",
    "simple.yaml": "Resources:\n\tT: {Type: AWS::Serverless::SimpleTable}\n",
    "parent.yaml": "Resources:\n  In: {Type: AWS::CloudFormation::Stack\n",
    "serverless.yml": "service: shop\n provider: aws\n",
    "service.yml": "service: shop\n resources: ${file(db/tables.yml)}\n",
    "items.json": ITEMS[:-1],
    "latin-items.json": ITEMS.encode("cp1252"),
    "items.yaml": "items:\n  books:\n  - isbn:\n      S: a\n---\nkind: Pod\n",
    "puts.json": '{"books": [{"PutRequest": ',
    "ttl.json": '{"TimeToLiveSpecification": {',
    "keyless.json": {"tables": [{"TableName": "pens", **KEYED}, KEYED]},
    "spelling.json": {"TableName": "pens", "keySchema": KEYED["KeySchema"]},
    "terraform.tfvars.json": '{"stage": ',
}


@pytest.mark.parametrize("name", OF_OTHER_TOOLS)
def test_the_file_of_another_tool_is_skipped(tmp_path, name):
    initial = Project(tmp_path, {"books.json": BOOKS, name: OF_OTHER_TOOLS[name]}).read(".")
    assert [each.name for each in initial.tables] == ["books"]
    assert all(note.startswith(name) for note in initial.notes)


@pytest.mark.parametrize("name", ["job.yaml", "site.yml", "words.json", "deep.json"])
def test_a_named_file_is_never_skipped(tmp_path, name):
    Project(tmp_path, {"books.json": BOOKS, name: OF_OTHER_TOOLS[name]})
    with pytest.raises(ValueError, match=name):
        read_declarations([tmp_path, tmp_path / name], Given({}))


def test_a_named_table_without_a_key_is_left_to_create_table(tmp_path):
    Project(tmp_path, {"config.json": OF_OTHER_TOOLS["config.json"]})
    [table] = read_declarations([tmp_path / "config.json"], Given({})).tables
    assert table.request["TableName"] == "books"


def test_the_note_has_no_advice_for_a_template(tmp_path):
    assert Project(tmp_path, {"books.json": BOOKS, "job.yaml": JOB}).read(".").notes == [
        "job.yaml: this file cannot be read as a template, and seems to belong to another tool; this part is left out"
    ]


@pytest.mark.parametrize("name", DAMAGED)
def test_a_damaged_template_is_an_error(tmp_path, name):
    assert Project(tmp_path, {"books.json": BOOKS, name: DAMAGED[name]}).refusal(".").startswith(name)


@pytest.mark.parametrize(
    ("name", "text"),
    [
        ("buildspec.yml", "version: 0.2\nphases: {}\nartifacts: {files: [a]}"),
        ("app.yaml", "runtime: python314"),
        ("config.yaml", "app: shop"),
        ("travis.yml", "services: [redis]"),
        ("Chart.yaml", "apiVersion: v2\nname: shop"),
    ],
)
def test_one_common_key_does_not_name_a_tool(tmp_path, name, text):
    assert "this file contains no CreateTable request" in Project(tmp_path, {name: text}).refusal()


@pytest.mark.parametrize(
    ("first", "second", "is_same"),
    [
        ("STANDARD", "'STANDARD'", True),
        ("{a: 5, b: [true]}", '{"b": ["true"], "a": "5"}', True),
        ("Stage", "!Ref Stage", False),
        ("null", "'null'", False),
        ("[a, b]", "[b, a]", False),
        ("{a: 1}", "{a: 1, b: 2}", False),
    ],
)
def test_a_repeated_key_is_compared_by_its_value(tmp_path, first, second, is_same):
    text = f"Type: AWS::DynamoDB::Table\nMetadata: {first}\nMetadata: {second}\nProperties: {{KEYS}}"
    project = Project(tmp_path, {"books.yaml": text})
    assert project.names() == ["books"] if is_same else "Metadata is repeated" in project.refusal()
