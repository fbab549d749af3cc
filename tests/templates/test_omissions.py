"""Nothing that a project declares or a user gives is lost in silence, and an error names its real cause."""

import json

import pytest

from templates.declaring import KEYED, Project, resource, tags_of, triggers_of

BOOKS = 'resource "aws_dynamodb_table" "books" {\nname = "books"\nKEYS\n}\n'
VALUES = {"name": "books", "hash_key": "isbn", "attribute": [{"name": "isbn", "type": "S"}]}
ITEM = {"isbn": {"S": "1"}}


def state(*resources):
    instances = [
        {"type": kind, "name": "it", "instances": [{"attributes": each}]} for kind, each in resources
    ]
    return {"version": 4, "resources": instances}


def plan(*resources):
    shown = [{"type": kind, "name": "it", "values": each} for kind, each in resources]
    return {"planned_values": {"root_module": {"resources": shown}}}


def old_state(*resources):
    flat = {"name": "books", "hash_key": "isbn", "attribute.#": "1", "attribute.7.name": "isbn"}
    flat["attribute.7.type"] = "S"
    named = {
        f"{kind}.it": {"type": kind, "primary": {"attributes": flat if each is VALUES else each}}
        for kind, each in resources
    }
    return {"version": 3, "modules": [{"resources": named}]}


@pytest.mark.parametrize("form", [state, plan, old_state])
def test_a_state_has_items_and_names_its_resources_without_effect(form, tmp_path):
    tree = form(
        ("aws_dynamodb_table", VALUES),
        ("aws_dynamodb_table_item", {"table_name": "books", "item": json.dumps(ITEM)}),
        ("aws_dynamodb_table_export", {"s3_bucket": "archive"}),
    )
    initial = Project(tmp_path, {"s.json": tree}).read()
    assert [table.items for table in initial.tables] == [[ITEM]]
    assert [note.partition(" ")[2] for note in initial.notes] == [
        "this has no effect here; aws_dynamodb_table_export is left out"
    ]


def items(for_each, item):
    arguments = f'for_each = {for_each}\ntable_name = "books"\nitem = {item}'
    return f'{BOOKS}resource "aws_dynamodb_table_item" "it" {{\n{arguments}\n}}\n'


def test_an_item_without_a_value_does_not_take_the_later_ones_with_it(tmp_path):
    text = items('{ a = aws_sqs_queue.q.url, b = "1" }', "jsonencode({ isbn = { S = each.value } })")
    initial = Project(tmp_path, {"main.tf": text}).read()
    assert (initial.tables[0].items, len(initial.notes)) == ([ITEM], 1)


def test_items_may_come_from_a_csv_file_and_long_numbers_keep_their_digits(tmp_path):
    text = items(
        '{ for row in csvdecode(file("books.csv")) : row.isbn => row }',
        "jsonencode({ isbn = { S = each.value.isbn }, n = { N = tostring(each.value.n + 9007199254740993) } })",
    )
    [table] = (
        Project(tmp_path, {"main.tf": text, "books.csv": 'isbn,n\n"1,2",9007199254740995\n'}).read().tables
    )
    assert table.items == [{"isbn": {"S": "1,2"}, "n": {"N": "18014398509481988"}}]
    text = items("{ a = 1 }", 'jsonencode({ isbn = { S = "${9007199254740993}-" } })')
    [table] = Project(tmp_path, {"main.tf": text}).read().tables
    assert table.items == [{"isbn": {"S": "9007199254740993-"}}]


def test_a_text_that_is_no_number_is_refused_with_its_place(tmp_path):
    project = Project(tmp_path, {"main.tf": BOOKS.replace('= "books"', '= "b${"many" + 1}"')})
    assert project.refusal() == "main.tf:2: a number is needed"


def test_an_override_file_changes_the_table_of_one_file(tmp_path):
    override = 'resource "aws_dynamodb_table" "books" {\nname = "local-books"\n}\n'
    initial = Project(tmp_path, {"main.tf": BOOKS, "local_override.tf": override}).read()
    assert ([table.name for table in initial.tables], initial.notes) == (["local-books"], [])


STREAM = {"Fn::GetAtt": "Books.StreamArn"}
UNKNOWN = {"Fn::ImportValue": "stream"}


@pytest.mark.parametrize(
    "tree",
    [
        {
            "Resources": {
                "Books": resource("books"),
                "count": {
                    "Type": "AWS::Serverless::Function",
                    "Properties": {
                        "Events": {
                            "A": {"Type": "DynamoDB", "Properties": {"Stream": UNKNOWN}},
                            "B": {"Type": "DynamoDB", "Properties": {"Stream": STREAM}},
                        }
                    },
                },
            }
        },
        {
            "service": "s",
            "functions": {"count": {"events": ["${file(absent.yml)}", {"stream": {"arn": STREAM}}]}},
            "resources": {"Resources": {"Books": resource("books")}},
        },
    ],
    ids=["sam", "serverless"],
)
def test_an_event_without_a_value_does_not_take_the_later_ones_with_it(tree, tmp_path):
    initial = Project(tmp_path, {"t.json": tree}).read()
    assert ([each[:2] for each in triggers_of(initial)], len(initial.notes)) == ([("books", ("count",))], 1)


def test_the_error_of_a_directory_is_that_of_its_table_and_not_of_a_file_beside_it(tmp_path):
    text = 'variable "name" {}\n' + BOOKS.replace('= "books"', "= var.name")
    project = Project(tmp_path, {"main.tf": text, "iam.json": {"Statement": []}})
    assert project.refusal(".").startswith("main.tf:3: the variable name has no default")


def test_a_state_in_the_default_region_repeats_the_table_of_a_template_without_one(tmp_path):
    values = {**VALUES, "arn": "arn:aws:dynamodb:us-east-1:111111111111:table/books"}
    files = {
        "a.json": {"TableName": "books", **KEYED},
        "terraform.tfstate": state(("aws_dynamodb_table", values)),
    }
    [note] = Project(tmp_path, files).read(".").notes
    assert note.endswith("table books is taken from a.json:1")


def test_a_dump_may_have_only_the_schemas(tmp_path):
    files = {f"{name}/schema.json": {"Table": {"TableName": name, **KEYED}} for name in ("books", "maps")}
    assert Project(tmp_path, {**files, "maps/data/0001.json": {"Items": []}}).names(".") == ["books", "maps"]


def test_a_stack_of_cdk_without_resources_is_no_error(tmp_path):
    files = {
        "manifest.json": {},
        "Empty.template.json": {"Parameters": {"BootstrapVersion": {}}, "Rules": {}},
        "Shop.template.json": {"Resources": {"Books": resource("books")}},
    }
    assert Project(tmp_path, files).read(".").notes == []


def test_a_key_may_have_the_form_of_the_first_api_as_in_elastic_beanstalk(tmp_path):
    keys = {
        "RangeKeyElement": {"AttributeName": "page", "AttributeType": "N"},
        "HashKeyElement": {"AttributeName": "isbn", "AttributeType": "S"},
    }
    books = resource("books", KeySchema=keys, AttributeDefinitions=None)
    [table] = Project(tmp_path, {"books.config": {"Resources": {"Books": books}}}).read().tables
    assert [tuple(each.values()) for each in table.creation["KeySchema"]] == [
        ("isbn", "HASH"),
        ("page", "RANGE"),
    ]
    assert table.creation["AttributeDefinitions"] == [keys["HashKeyElement"], keys["RangeKeyElement"]]


def test_a_description_keeps_the_settings_that_were_added_to_it(tmp_path):
    added = {
        "TimeToLiveSpecification": {"Enabled": True, "AttributeName": "due"},
        "Tags": [{"Key": "a", "Value": "b"}],
    }
    described = {"Table": {"TableName": "books", "TableStatus": "ACTIVE", **KEYED, **added}}
    [table] = Project(tmp_path, {"t.json": described}).read().tables
    assert (tags_of(table), [operation for operation, _ in table.updates]) == (
        {"a": "b"},
        ["UpdateTimeToLive"],
    )


STAGED = {
    "Parameters": {"Stage": {"Type": "String", "Default": "dev"}},
    "Resources": {"Books": resource({"Fn::Sub": "books-${Stage}"})},
}


def test_the_account_of_the_tests_is_no_unused_parameter(tmp_path):
    assert Project(tmp_path, {"t.json": STAGED}).read(**{"AWS::AccountId": "210987654321"}).notes == []


def test_a_parameter_that_nothing_needs_is_named(tmp_path):
    project = Project(tmp_path, {"t.json": STAGED})
    assert project.read(Phase="test").notes == ["no table needs the parameter Phase"]
    assert project.read(Stage="test").notes == []


def test_a_parameter_in_the_wrong_case_does_not_leave_the_default_in_effect(tmp_path):
    project = Project(tmp_path, {"t.json": STAGED})
    with pytest.raises(
        ValueError, match=r"^no table needs the parameter stage; .* write Stage in place of stage$"
    ):
        project.read(stage="test")
    assert [each.name for each in project.read(stage="a", Stage="b").tables] == ["books-b"]


def test_a_nested_stack_does_not_see_a_parameter_that_its_parent_keeps(tmp_path):
    nested = {"Inner": {"Type": "AWS::CloudFormation::Stack", "Properties": {"TemplateURL": "inner.json"}}}
    files = {
        "outer.json": {**STAGED, "Resources": nested},
        "bare.json": {"Resources": nested},
        "inner.json": STAGED,
    }
    project = Project(tmp_path, files)
    assert project.names(Stage="test") == ["books-dev"]
    assert project.names("bare.json", Stage="test") == ["books-test"]


def test_the_parts_of_a_resource_of_serverless_are_merged_and_an_extension_applies(tmp_path):
    parts = [
        {"Resources": {"Books": resource("books")}},
        {"Resources": {"Books": {"Properties": {"TableName": "${self:service}-books"}}}},
        {
            "extensions": {
                "Books": {"Properties": {"TableClass": "STANDARD_INFREQUENT_ACCESS"}},
                "ApiLogGroup": {},
            }
        },
    ]
    initial = Project(tmp_path, {"s.json": {"service": "shop", "resources": parts}}).read()
    assert [table.name for table in initial.tables] == ["shop-books"]
    assert (initial.tables[0].creation["TableClass"], initial.notes) == ("STANDARD_INFREQUENT_ACCESS", [])


def test_the_stack_tags_of_serverless_are_named(tmp_path):
    resources = {"Resources": {"Books": resource("books")}}
    service = {"service": "shop", "provider": {"stackTags": {"team": "a"}}, "resources": resources}
    initial = Project(tmp_path, {"s.json": service}).read()
    assert [note.partition(" ")[2] for note in initial.notes] == ["tables do not get the stackTags"]


def test_serverless_prefers_the_environment_file_of_the_stage(tmp_path):
    service = {"service": "s", "resources": {"Resources": {"Books": resource("${env:A}-${env:B}")}}}
    files = {"s.json": service, ".env": "A=all\nB=all", ".env.dev": "A=dev", ".env.test": "B=test"}
    project = Project(tmp_path, files)
    assert (project.names(), project.names(stage="test")) == (["dev-all"], ["all-test"])


@pytest.mark.parametrize("kind", ["AWS::DynamoDb::Table", "AWS:DynamoDB::Table", "AWS::Dynamo::Table"])
def test_a_misspelled_type_of_table_and_a_region_that_is_none_are_named(tmp_path, kind):
    resources = {"Books": resource("books"), "Maps": {**resource("maps"), "Type": kind}}
    notes = Project(tmp_path, {"t.json": {"Resources": resources}}).read(**{"AWS::Region": "EU West"}).notes
    assert notes[0].endswith("Trinamo does not evaluate this resource type; this part is left out")
    assert notes[1:] == ["'EU West' is not a valid Region name; it is left out"]


def test_yes_and_no_are_words_for_serverless_and_booleans_for_cloudformation(tmp_path):
    resources = """Resources:
        Books:
          Type: AWS::DynamoDB::Table
          Properties: {TableName: books, DeletionProtectionEnabled: yes, Tags: [{Key: country, Value: no}], KEYS}
    """
    files = {
        "t.yaml": resources,
        "a.yml": "service: s\nresources: ${file(t.yaml)}",
        "b.yml": f"service: s\nresources:\n  {resources}",
    }
    for path, country in (("t.yaml", "false"), ("a.yml", "no"), ("b.yml", "no")):
        [table] = Project(tmp_path, files).read(path).tables
        assert (tags_of(table), table.creation["DeletionProtectionEnabled"]) == ({"country": country}, True)


def test_an_escape_that_is_no_character_does_not_end_the_reading(tmp_path):
    assert Project(tmp_path, {"main.tf": 'output "\\UFFFFFFFF" {}\n' + BOOKS}).names() == ["books"]


@pytest.mark.slow
@pytest.mark.parametrize("of_module", [False, True])
@pytest.mark.parametrize(
    ("name", "meant"),
    [
        ("raed_capacity", "read_capacity"),
        ("ttl_enable", "ttl"),
        ("globl_secondary_indexes", "global_secondary_index"),
        ("kms_key_arn", None),
        ("autoscaling_reads", None),
    ],
)
def test_an_unread_argument_of_terraform_is_an_error_or_a_note(tmp_path, name, meant, of_module):
    table = VALUES | {name: "5"}
    tree = {"resource": {"aws_dynamodb_table": {"it": table}}}
    if of_module:
        table |= {"source": "terraform-aws-modules/dynamodb-table/aws", "attributes": table.pop("attribute")}
        tree = {"module": {"it": table}}
    project = Project(tmp_path, {"main.tf.json": tree})
    if meant:
        assert f"{name} is not a setting here: write {meant}" in project.refusal()
    else:
        [note] = project.read().notes
        assert note.endswith(f"{name} is left out")
