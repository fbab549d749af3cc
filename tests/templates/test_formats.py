"""The content of a file tells its format. What is not read, or is beyond a limit, is refused in one line that says why."""

import json

import pytest

from templates.declaring import KEYED, Project, resource
from templates.test_terraform import table

BOOKS = {"TableName": "books", **KEYED}
YAML = "# bibliothèque\nResources:\n  Books: {Type: AWS::DynamoDB::Table, Properties: {TableName: books, KEYS}}\n"
JEST = """// Tables for the tests.
module.exports = {
  tables: [{
    TableName: `books`, BillingMode: 'PAY_PER_REQUEST', /* the key */
    KeySchema: [{AttributeName: 'isbn', KeyType: 'HASH'},], AttributeDefinitions: [{AttributeName: "isbn", AttributeType: 'S'}],
  }],
  port: 8001,
};
"""


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig"])
@pytest.mark.parametrize(
    "content", [YAML, BOOKS, JEST, table("books", '"books"')], ids=["yaml", "json", "js", "hcl"]
)
def test_the_content_tells_the_format_if_the_suffix_does_not(content, encoding, tmp_path):
    project = Project(tmp_path, {"BOOKS.TEMPLATE": content})
    project.main.write_bytes(project.main.read_text("utf-8").replace("\n", "\r\n").encode(encoding))
    assert project.names() == ["books"]


@pytest.mark.parametrize(("name", "content"), [("t.yaml", YAML), ("t.json", BOOKS), ("t.template", YAML)])
def test_json_and_yaml_may_be_utf16_as_their_standards_say(name, content, tmp_path):
    project = Project(tmp_path, {name: content})
    project.main.write_bytes(project.main.read_text("utf-8").encode("utf-16"))
    assert project.names() == ["books"]


@pytest.mark.parametrize("name", ["t.yaml", "t.json", "main.tf", "tables.js"])
@pytest.mark.parametrize("mark", [b"", b"\xef\xbb\xbf"])
def test_a_code_page_is_refused_with_its_line(name, mark, tmp_path):
    project = Project(tmp_path, {name: mark + '\n\n"Книги"'.encode("cp1251")})
    assert project.refusal() == f"{name}:3: this is not UTF-8: save the file as UTF-8"


def test_the_suffix_chooses_the_parser(tmp_path):
    assert Project(tmp_path, {"t.json": YAML}).refusal().startswith("t.json:1: this is not JSON")
    assert Project(tmp_path, {"t.yaml": BOOKS}).names() == ["books"]


def test_a_description_gives_the_request_for_such_a_table(tmp_path):
    unused = {"ReadCapacityUnits": 0, "WriteCapacityUnits": 0, "NumberOfDecreasesToday": 0}
    index = {"IndexName": "again", "KeySchema": KEYED["KeySchema"], "Projection": {"ProjectionType": "ALL"}}
    stream = {"StreamSpecification": {"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"}}
    described = {**BOOKS, **stream, "ProvisionedThroughput": unused, "ItemCount": 3}
    described["GlobalSecondaryIndexes"] = [
        {**index, "ProvisionedThroughput": unused, "IndexStatus": "ACTIVE"}
    ]
    described["AttributeDefinitions"] = [
        *KEYED["AttributeDefinitions"],
        {"AttributeName": "old", "AttributeType": "S"},
    ]
    del described["BillingMode"]
    for tree in (described, {"Table": described}, {"TableDescription": described}, [{"Table": described}]):
        [found] = Project(tmp_path, {"books.json": tree}).read().tables
        assert found.creation == {**BOOKS, **stream, "GlobalSecondaryIndexes": [index]}


def book(isbn):
    return {"isbn": {"S": isbn}}


def test_a_model_of_workbench_has_indexes_and_the_items_of_its_facets(tmp_path):
    def key(name):
        return {"PartitionKey": {"AttributeName": name, "AttributeType": "S"}}

    modelled = {
        "TableName": "books",
        "KeyAttributes": key("isbn"),
        "NonKeyAttributes": [{"AttributeName": "pages", "AttributeType": "N"}],
        "GlobalSecondaryIndexes": [
            {"IndexName": "by-title", "KeyAttributes": key("title"), "Projection": {"ProjectionType": "ALL"}}
        ],
        "TableData": [book("1")],
        "TableFacets": [{"FacetName": "Poems", "TableData": [book("2"), book("1")]}],
    }
    initial = Project(tmp_path, {"model.json": {"ModelName": "Library", "DataModel": [modelled]}}).read()
    assert initial.tables[0].creation["GlobalSecondaryIndexes"][0]["IndexName"] == "by-title"
    assert initial.tables[0].items == [book("1"), book("2")]
    assert initial.notes == []


@pytest.mark.parametrize("digits", ["98765432109876543210987", "0.12345678901234567890123", "1.5"])
def test_a_plain_number_of_workbench_keeps_its_digits(digits, tmp_path):
    keys = {"PartitionKey": {"AttributeName": "isbn", "AttributeType": "S"}}
    modelled = {"TableName": "books", "KeyAttributes": keys, "TableData": [book("1") | {"a": {"L": ["?"]}}]}
    for tree in ({"DataModel": [modelled]}, [modelled]):
        [found] = Project(tmp_path, {"model.json": json.dumps(tree).replace('"?"', digits)}).read().tables
        assert found.items[0]["a"] == {"L": [{"N": digits}]}


@pytest.mark.parametrize("path", ["dump", "dump/books"])
def test_a_dump_has_a_table_and_pages_of_items(path, tmp_path):
    pages = {f"dump/books/data/000{number}.json": {"Items": [book(number)], "Count": 1} for number in "12"}
    [found] = Project(tmp_path, {"dump/books/schema.json": {"Table": BOOKS}, **pages}).read(path).tables
    assert found.items == [book("1"), book("2")]


def test_a_directory_may_have_requests_for_items_and_other_files(tmp_path):
    files = {
        "a.json": {"books": [{"PutRequest": {"Item": book("1")}}]},
        "books.JSON": BOOKS,
        "package.json": {"name": "library"},
    }
    initial = Project(tmp_path, files).read(".")
    assert initial.tables[0].items == [book("1")]
    assert initial.notes[0].startswith("package.json:1: this file contains no CreateTable request")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "content", "reason"),
    [
        (
            "tables.js",
            "module.exports = async () => ({tables: await read()});",
            "convert it to JSON with node -e",
        ),
        ("serverless.ts", "const c = {service: name()};\nmodule.exports = c;", "`serverless print`"),
        ("stack.py", "from aws_cdk import Stack", "`cdk synth`"),
        ("cdk.json", {"app": "npx ts-node app.ts"}, "`cdk synth`"),
        ("plan", b"PK\x03\x04\x14\0\x08\0\xa7", "`terraform show -json`"),
        ("page.json", {"Items": [book("1")]}, "`trinamo import`"),
        ("books.csv", "isbn,title\n1,Odes\n", "`trinamo import`"),
        ("empty.yaml", "\n", "this is empty"),
        ("tabs.yaml", "Resources:\n\tBooks: 1", "tabs.yaml:2: this is not YAML: it is indented with a tab"),
        ("main.tf", "locals {\n  a = = 1\n}", "main.tf:2: this is not valid Terraform syntax"),
        ("main.tf", table("t", "uuid()"), "main.tf:2: the function uuid is not evaluated here"),
        (
            "t.yaml",
            "Parameters:\n" + YAML.replace("books,", "!Ref Town,"),
            "t.yaml:4: there is no parameter or resource Town",
        ),
        ("t.yaml", YAML.replace("books,", '!Ref "\\e[31m",'), "there is no parameter or resource \\x1b[31m"),
        ("model.json", {"DataModel": [{"TableName": "books"}]}, "this table has no KeyAttributes"),
    ],
)
def test_a_refusal_says_what_a_file_is_and_what_to_do(name, content, reason, tmp_path):
    assert reason in Project(tmp_path, {name: content}).refusal()


def doubling(line, count=60):
    return "\n".join(line.replace("THIS", f"v{n + 1}").replace("LAST", f"v{n}") for n in range(count))


def loops(depth):
    fragment = {"T": resource("books")}
    for level in range(depth):
        fragment = {f"Fn::ForEach::L{level}": [f"I{level}", list("abcdefghij"), fragment]}
    return {"Resources": fragment}


def service(custom):
    return f"service: s\ncustom:\n  v0: xx\n{custom}\nresources: " + json.dumps(
        {"Resources": {"T": resource("${self:custom.v60}")}}
    )


def with_locals(text, name):
    return f'locals {{\nv0 = "xx"\n{text}\n}}\n' + table("t", name)


NESTS_ITSELF = {
    "Resources": {"Again": {"Type": "AWS::Serverless::Application", "Properties": {"Location": "f"}}}
}
INCLUDES_ITSELF = {"Fn::Transform": {"Name": "AWS::Include", "Parameters": {"Location": "f"}}}
UNBOUNDED = {
    "aliases": (
        "v0: &v0 [x]\n" + doubling("THIS: &THIS [*LAST, *LAST]"),
        "the aliases expand to more than 100,000",
    ),
    "merges": ("v0: &v0 {a: 1}\n" + doubling("THIS: &THIS {<<: [*LAST, *LAST]}"), "the aliases expand"),
    "own alias": ("Resources: &all {Books: *all}", "the alias all refers to itself"),
    "deep YAML": ("a: " + "[" * 100_000, "nested too deeply"),
    "deep JSON": ('{"a": ' + "[" * 200 + "]" * 200 + "}", "nested too deeply"),
    "deeper JSON": ('{"a": ' + "[" * 100_000 + "]" * 100_000 + "}", "nested too deeply"),
    "deep HCL": (table("t", "[" * 600 + "]" * 600), "nested too deeply"),
    "name": (
        {"Resources": {"A": resource({"Fn::Sub": "${B}"}), "B": resource({"Ref": "A"})}},
        "the name of A refers to itself",
    ),
    "condition": (
        {
            "Conditions": {"C": {"Fn::Not": [{"Condition": "C"}]}},
            "Resources": {"A": {**resource("a"), "Condition": "C"}},
        },
        "the condition C refers to itself",
    ),
    "stack": (NESTS_ITSELF, "f includes itself"),
    "include": ({"Resources": INCLUDES_ITSELF, **INCLUDES_ITSELF}, "f refers to itself"),
    "file": ({"service": "s", "resources": "${file(f):resources}"}, "refers to itself"),
    "module": ('module "again" { source = "./" }', "the module ./ includes itself"),
    "local": (with_locals("a = local.b\nb = local.a", "local.a"), "local.a refers to itself"),
    "count": (table("t", '"t"', "count = 1e9"), "more than 2,500 instances"),
    "texts": (
        with_locals(doubling('THIS = "${local.LAST}${local.LAST}"', 30), "local.v30"),
        "expands to more than",
    ),
}
EXPENSIVE = {
    "loops": loops(9),
    "variables": service(doubling("  THIS: ${self:custom.LAST}${self:custom.LAST}")),
    "lists": with_locals(doubling("THIS = [local.LAST, local.LAST]", 30), "jsonencode(local.v30)"),
    "for": table(
        "t", 'join("", flatten([for a in range(999) : [for b in range(999) : [for c in range(999) : c]]]))'
    ),
}


@pytest.mark.slow
@pytest.mark.parametrize("kind", UNBOUNDED)
def test_what_has_no_end_is_refused_in_one_line(kind, tmp_path):
    content, reason = UNBOUNDED[kind]
    files = {"f": content, "f.tf": content} if kind == "module" else {"f": content}
    assert reason in Project(tmp_path, files).refusal(list(files)[-1])


@pytest.mark.slow
@pytest.mark.parametrize("kind", EXPENSIVE)
def test_evaluation_has_a_limit(kind, tmp_path):
    assert "this expands to more than 100,000 values" in Project(tmp_path, {"f": EXPENSIVE[kind]}).refusal()


def test_a_literal_may_be_exported_by_its_name(tmp_path):
    text = "'use strict';\n" + JEST.replace("module.exports", "const config") + "module.exports = config;\n"
    assert Project(tmp_path, {"jest-dynamodb-config.js": text}).names() == ["books"]


@pytest.mark.parametrize("tree", [{**BOOKS, "Seeds": [{}]}, {"Table": BOOKS, "Seeds": [{}]}])
def test_a_member_that_no_request_has_is_named(tree, tmp_path):
    [note] = Project(tmp_path, {"books.json": tree}).read().notes
    assert note.endswith("; Seeds of table books is left out")


def test_output_of_tools_in_a_directory_does_not_collide_with_its_declarations(tmp_path):
    template = {"Resources": {"Books": resource("books"), "Maps": resource("maps")}}
    files = {
        "schema.json": BOOKS,
        "data/notes.json": [],
        "cdk.out/manifest.json": {},
        "cdk.out/A.template.json": template,
    }
    initial = Project(tmp_path, files).read(".")
    assert [table.name for table in initial.tables] == ["books", "maps"]
    assert initial.notes == ["cdk.out/A.template.json:3: table books is taken from schema.json:1"]


def test_tables_and_put_requests_are_read_beside_other_members(tmp_path):
    rows = [{"isbn": {"S": "1"}}, {"isbn": {"S": "2"}, "PutRequest": {"S": "an attribute"}}]
    items = {"books": [{"PutRequest": {"Item": rows[0]}}, rows[1]]}
    model = {"tables": [{"TableName": "books", **KEYED}], "items": items, "queries": ["by ISBN"]}
    for path in None, ".":
        initial = Project(tmp_path, {"model.json": model}).read(path)
        assert initial.tables[0].items == rows
        assert [note.partition("; ")[2] for note in initial.notes] == ["queries is left out"]
    initial = Project(tmp_path, {"stack.json": {"Resources": {"Books": resource("books")}}}).read(".")
    assert [table.items for table in initial.tables] == [[]]
    assert "give this file by itself" in initial.notes[0]
    assert "with a TableName" in Project(tmp_path, {"model.json": model | {"tables": [KEYED]}}).refusal()
