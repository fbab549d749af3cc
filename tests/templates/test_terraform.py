"""Terraform's configurations, states and plans give the tables that `terraform apply` would create."""

import pytest

from templates.declaring import Project, tags_of, triggers_of


def table(label, name, more=""):
    return f'resource "aws_dynamodb_table" "{label}" {{\nname = {name}\n{more}\nKEYS\n}}\n'


NAMES = """
variable "stage" { default = "dev" }
variable "shelves" {
  type    = map(object({ floor = optional(number, 2), rooms = optional(set(string), ["z", "a"]) }))
  default = { poems = {}, prose = { floor = "5" } }
}
locals {
  settings = { prefix = "lib", key = aws_kms_key.key.arn, (var.stage) = true }
  people   = [{ name = "ann" }, { name = "bob" }]
}
resource "aws_kms_key" "key" {}
resource "aws_s3_bucket" "scans" { bucket = "scans" }
"""


@pytest.mark.parametrize(
    ("name", "expected"),
    [
        ('"${local.settings.prefix}-${var.stage}"', "lib-dev"),
        ('local.settings["dev"] && !(1 > 2) ? "yes" : aws_kms_key.key.arn', "yes"),
        ('format("%s-%03d", upper(var.stage), 2 * 3 + 10 / 5)', "DEV-008"),
        (
            'join(".", [for name, shelf in var.shelves : "${name}${shelf.floor + 1}" if name != "x"])',
            "poems3.prose6",
        ),
        ('join("-", var.shelves.poems.rooms)', "a-z"),
        ('join("-", local.people[*].name)', "ann-bob"),
        ("local.people.*.name[1]", "bob"),
        ('join("", { for each in local.people : "all" => each.name... }.all)', "annbob"),
        ("try(local.settings.absent, local.people.0.name)", "ann"),
        ('lookup(merge([local.settings, { a = "merged" }]...), "a", "no")', "merged"),
        ('coalesce("", replace("a b c", "/[ ]/", "_"))', "a_b_c"),
        (
            '"b%{ if var.stage == "dev" }-x%{ else }-y%{ endif }%{ for n in range(2) ~} ${n}%{ endfor }"',
            "b-x01",
        ),
        ("trimspace(<<-END\n  of-${var.stage}\n  END\n)", "of-dev"),
        ('"${aws_s3_bucket.scans.bucket}-${terraform.workspace}"', "scans-default"),
        (
            '"${data.aws_caller_identity.me.account_id}-${data.aws_region.here.name}"',
            "000000000000-us-east-1",
        ),
        ('yamldecode(file("${path.module}/names.yaml")).books', "from-file"),
    ],
)
def test_expressions_compute_a_name(name, expected, tmp_path):
    files = {"main.tf": table("books", name), "names.tf": NAMES, "names.yaml": "books: from-file"}
    assert Project(tmp_path, files).names() == [expected]


def test_a_variable_is_a_parameter_or_in_a_file_or_in_the_environment(tmp_path):
    variables = "".join(f'variable "{name}" {{}}\n' for name in "abc")
    project = Project(
        tmp_path,
        {
            "main.tf": variables + table("t", '"${var.a}${var.b}${var.c}"'),
            "terraform.tfvars": 'a = "f"\nb = "f"',
        },
    )
    assert (
        project.refusal()
        == "main.tf:5: the variable c has no default: give it as a parameter (--parameter c=…)"
    )
    [found] = project.read(environment={"TF_VAR_b": "e", "TF_VAR_c": "e"}, a="p").tables
    assert found.name == "pfe"


def test_count_and_for_each_make_tables(tmp_path):
    text = 'variable "towns" { type = set(string) }\n' + "".join(
        [
            table("copies", '"copy-${count.index}"', "count = 2"),
            table("never", '"never"', "count = length(var.towns) > 5 ? 1 : 0"),
            table("towns", '"${each.key}-${aws_dynamodb_table.copies[1].name}"', "for_each = var.towns"),
        ]
    )
    assert Project(tmp_path, {"main.tf": text}).names(towns='["ulm", "pau"]') == [
        "copy-0",
        "copy-1",
        "pau-copy-1",
        "ulm-copy-1",
    ]


def test_dynamic_blocks_settings_and_tags(tmp_path):
    more = """
        dynamic "attribute" {
          for_each = local.indexes
          content {
            name = attribute.value
            type = "N"
          }
        }
        dynamic "global_secondary_index" {
          for_each = local.indexes
          iterator = index
          content {
            name            = index.key
            hash_key        = index.value
            projection_type = "KEYS_ONLY"
          }
        }
        ttl {
          attribute_name = "due"
          enabled        = true
        }
        point_in_time_recovery { enabled = true }
        server_side_encryption {
          enabled     = true
          kms_key_arn = aws_kms_key.key.arn
        }
        deletion_protection_enabled = true
        tags = merge({ floor = 3 }, { key = aws_kms_key.key.id })
    """
    provider = 'provider "aws" {\ndefault_tags {\ntags = { team = "loans" }\n}\n}\nlocals { indexes = { by-year = "year" } }\n'
    initial = Project(tmp_path, {"main.tf": provider + table("books", '"books"', more)}).read()
    [books] = initial.tables
    assert books.creation["GlobalSecondaryIndexes"] == [
        {
            "IndexName": "by-year",
            "KeySchema": [{"AttributeName": "year", "KeyType": "HASH"}],
            "Projection": {"ProjectionType": "KEYS_ONLY"},
        }
    ]
    assert (books.creation["SSESpecification"], books.creation["DeletionProtectionEnabled"]) == (
        {"Enabled": True},
        True,
    )
    assert [operation for operation, _ in books.updates] == ["UpdateTimeToLive", "UpdateContinuousBackups"]
    assert tags_of(books) == {"team": "loans", "floor": "3"}
    assert [note.rpartition("; ")[2] for note in initial.notes] == [
        "the encryption key is left out",
        "this tag is left out",
    ]


def test_modules_get_variables_and_providers_and_give_outputs(tmp_path):
    main = """
        provider "aws" {
          alias  = "north"
          region = "eu-north-1"
        }
        module "branch" {
          source    = "./branch"
          for_each  = toset(["ulm"])
          town      = each.value
          unused    = aws_kms_key.key.arn
          providers = { aws = aws.north }
        }
        module "installed" {
          source = "example/branch/aws"
          town   = "${module.branch["ulm"].name}-pau"
        }
        module "network" { source = "example/network/aws" }
    """
    branch = 'variable "town" {}\noutput "name" { value = aws_dynamodb_table.t.id }\n' + table(
        "t", '"${var.town}-books"'
    )
    index = {"Modules": [{"Key": "installed", "Dir": ".terraform/modules/installed"}]}
    files = {
        "main.tf": main,
        "branch/main.tf": branch,
        ".terraform/modules/installed/main.tf": branch,
        ".terraform/modules/modules.json": index,
    }
    initial = Project(tmp_path, files).read(".")
    assert [(each.name, each.region) for each in initial.tables] == [
        ("ulm-books", "eu-north-1"),
        ("ulm-books-pau-books", None),
        ("ulm-books", None),
    ]
    assert initial.notes[0].startswith("main.tf:17: the module example/network/aws is not installed")


def test_the_usual_module_needs_no_installation_and_items_are_written(tmp_path):
    text = """
        module "books" {
          source             = "terraform-aws-modules/dynamodb-table/aws"
          name               = "books"
          hash_key           = "isbn"
          attributes         = [{ name = "isbn", type = "S" }, { name = "year", type = "N" }]
          ttl_enabled        = true
          ttl_attribute_name = "due"
          global_secondary_indexes = [{ name = "by-year", hash_key = "year", projection_type = "ALL" }]
        }
        resource "aws_dynamodb_table_item" "first" {
          table_name = module.books.dynamodb_table_id
          item       = jsonencode({ isbn = { S = "1" } })
        }
    """
    [books] = Project(tmp_path, {"main.tf": text}).read().tables
    assert (books.creation["BillingMode"], books.creation["GlobalSecondaryIndexes"][0]["IndexName"]) == (
        "PAY_PER_REQUEST",
        "by-year",
    )
    assert books.updates[0][1]["TimeToLiveSpecification"] == {"Enabled": True, "AttributeName": "due"}
    assert books.items == [{"isbn": {"S": "1"}}]


def test_one_file_gives_its_own_tables_and_names_those_beside_it(tmp_path):
    project = Project(tmp_path, {"a.tf": table("same", '"books"'), "b.tf": table("same", '"maps"')})
    assert project.names(".") == ["maps", "books"]
    assert project.names() == ["books"]
    assert project.read().notes == ["b.tf:1: only the tables of a.tf are created: give the directory for all"]


BOOKS = {
    "name": "books",
    "billing_mode": "PAY_PER_REQUEST",
    "hash_key": "isbn",
    "attribute": [{"name": "isbn", "type": "S"}],
}


def test_json_has_expressions_and_an_index_may_have_a_key_schema(tmp_path):
    keys = [{"attribute_name": "isbn", "key_type": "RANGE"}, {"attribute_name": "year", "key_type": "HASH"}]
    books = {
        **BOOKS,
        "name": '${lower("B")}-${var.stage}',
        "attribute": [*BOOKS["attribute"], {"name": "year", "type": "N"}],
        "global_secondary_index": {"name": "by-year", "projection_type": "ALL", "key_schema": keys},
    }
    tree = {"variable": {"stage": {"default": "dev"}}, "resource": {"aws_dynamodb_table": {"books": books}}}
    [found] = Project(tmp_path, {"cdk.tf.json": tree}).read().tables
    assert found.name == "b-dev"
    assert [each["AttributeName"] for each in found.creation["GlobalSecondaryIndexes"][0]["KeySchema"]] == [
        "year",
        "isbn",
    ]


def test_a_state_has_managed_tables_with_their_region_and_data_sources_are_none(tmp_path):
    values = {
        **BOOKS,
        "arn": "arn:aws:dynamodb:sa-east-1:123456789012:table/books",
        "ttl": [{"enabled": False, "attribute_name": ""}],
    }
    kinds = [{"mode": mode, "type": "aws_dynamodb_table"} for mode in ("data", "managed")]
    files = {
        "state": {
            "version": 4,
            "resources": [{**kind, "instances": [{"attributes": values}]} for kind in kinds],
        },
        "shown": {"values": {"root_module": {"resources": [{**kind, "values": values} for kind in kinds]}}},
    }
    for name in files:
        tables = Project(tmp_path, files).read(name).tables
        assert [(each.name, each.region, each.updates) for each in tables] == [
            ("books", "sa-east-1", []),
            ("books", None, []),
        ]


def test_an_event_source_mapping_is_a_trigger(tmp_path):
    text = """
        resource "aws_lambda_function" "count" { function_name = "count-books" }
        resource "aws_lambda_event_source_mapping" "changes" {
          event_source_arn       = aws_dynamodb_table.books.stream_arn
          function_name          = aws_lambda_function.count.arn
          starting_position      = "LATEST"
          maximum_retry_attempts = 0
          filter_criteria {
            filter { pattern = jsonencode({ eventName = ["INSERT"] }) }
          }
        }
    """
    initial = Project(tmp_path, {"main.tf": text + table("books", '"books"')}).read()
    filters = {"Filters": [{"Pattern": '{"eventName":["INSERT"]}'}]}
    settings = {"StartingPosition": "LATEST", "MaximumRetryAttempts": 0, "FilterCriteria": filters}
    assert triggers_of(initial) == [("books", ("count-books", "count"), settings)]


def test_a_block_that_cannot_be_parsed_only_matters_if_it_is_a_table(tmp_path):
    project = Project(
        tmp_path, {"main.tf": 'resource "aws_sqs_queue" "q" {\n  name = = 1\n}\n' + table("t", '"books"')}
    )
    assert project.names() == ["books"]
    assert project.read().notes[0].startswith("main.tf:2: this is not valid Terraform syntax")
    project = Project(tmp_path, {"main.tf": table("a", '"maps"') + table("b", "= 1")})
    assert project.refusal().startswith("main.tf:12: this is not valid Terraform syntax")


def test_configurations_and_states_of_terraform_0_11_are_read(tmp_path):
    flat = {
        **{name: value for name, value in BOOKS.items() if name != "attribute"},
        "attribute.#": "1",
        "attribute.4711.name": "isbn",
        "attribute.4711.type": "S",
        "stream_enabled": "false",
        "tags.%": "1",
        "tags.shelf.floor": "3",
        "ttl.#": "0",
        "read_capacity": "0",
    }
    resources = {
        f"{prefix}aws_dynamodb_table.t": {"type": "aws_dynamodb_table", "primary": {"attributes": flat}}
        for prefix in ("", "data.")
    }
    files = {
        "main.tf": table("t", '"${\n  lower("BOOKS")\n}"', "tags {\nfloor = 3\n}"),
        "old.tfstate": {"version": 3, "lineage": "a", "modules": [{"resources": resources}]},
    }
    project = Project(tmp_path, files)
    assert [(each.name, tags_of(each)) for each in project.read().tables] == [("books", {"floor": "3"})]
    assert [(each.name, tags_of(each)) for each in project.read("old.tfstate").tables] == [
        ("books", {"shelf.floor": "3"})
    ]


@pytest.mark.slow
def test_many_items_may_come_from_a_template_file(tmp_path):
    items = """
        resource "aws_dynamodb_table_item" "all" {
          count      = 400
          table_name = aws_dynamodb_table.t.name
          item       = templatefile("book.tftpl", { isbn = substr(md5(count.index), 0, 8) })
        }
    """
    files = {"main.tf": table("t", '"books"') + items, "book.tftpl": '{"isbn": {"S": "${isbn}"}}' + " " * 400}
    [books] = Project(tmp_path, files).read().tables
    assert (len(books.items), books.items[0]) == (400, {"isbn": {"S": "cfcd2084"}})


def test_a_table_that_a_state_has_replaced_is_not_created(tmp_path):
    keyed = {"hash_key": "isbn", "attribute": [{"name": "isbn", "type": "S"}]}
    instances = [
        {"attributes": {"name": "old", **keyed}, "deposed": "00000001"},
        {"attributes": {"name": "new", **keyed}},
    ]
    state = {"version": 4, "resources": [{"type": "aws_dynamodb_table", "instances": instances}]}
    assert Project(tmp_path, {"terraform.tfstate": state}).names() == ["new"]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("call", "expected"),
    [
        ('formatlist("%s-%d", ["a", "b"], 7)', ["a-7", "b-7"]),
        ('format("%[2]s-%[1]s", "a", "b")', "b-a"),
        ('regex("[0-9]+", "v12b")', "12"),
        ('regexall("(a)(.)", "abac")', [["a", "b"], ["a", "c"]]),
        ('substr("library", -4, 2)', "ra"),
        ('element(["a", "b"], 3)', "b"),
        ('flatten([["a"], [], [["b"]]])', ["a", "b"]),
        ('distinct(compact(["b", "", "a", "b", null]))', ["b", "a"]),
        ('setproduct(["a"], ["x", "y"])', [["a", "x"], ["a", "y"]]),
        ('setsubtract(["c", "a", "b"], ["b"])', ["a", "c"]),
        ("zipmap(keys({ b = 1, a = 2 }), values({ b = 1, a = 2 }))", {"a": 2, "b": 1}),
        ('slice(split("-", "a-b-c"), 1, 3)', ["b", "c"]),
        ('split("", "ab")', ["a", "b"]),
        ('[one([]), one(["a"])]', [None, "a"]),
        ('[title("a b_c"), trim("-a-", "-"), trimprefix("dev-a", "dev-")]', ["A B_c", "a", "a"]),
        ("[-7 % 3, 7 / 2, ceil(7 / 2), max(1, 2)]", [-1, 3.5, 4, 2]),
        ('[1 == "1", true == 1, can(tonumber("x"))]', [False, False, False]),
        ('[fileexists("main.tf"), fileexists("absent.json")]', [True, False]),
    ],
)
def test_functions_give_what_terraform_gives(call, expected, tmp_path):
    item = f'table_name = "books"\nitem = jsonencode({{ result = {call} }})'
    text = table("books", '"books"') + f'resource "aws_dynamodb_table_item" "it" {{\n{item}\n}}\n'
    [books] = Project(tmp_path, {"main.tf": text}).read().tables
    assert books.items == [{"result": expected}]


def test_lists_in_lists_are_flattened_as_in_terraform_0_11(tmp_path):
    module = """
        locals {
          attributes = [{ name = "isbn", type = "S" }, ["${list(map("name", "year", "type", "N"))}"]]
          included   = ["title", "author"]
          indexes    = [{ name = "years", hash_key = "year", projection_type = "INCLUDE", non_key_attributes = ["${local.included}"] }]
        }
        resource "aws_dynamodb_table" "books" {
          name                   = "books"
          hash_key               = "isbn"
          billing_mode           = "PAY_PER_REQUEST"
          attribute              = ["${local.attributes}"]
          global_secondary_index = ["${local.indexes}"]
          local_secondary_index  = ["${list()}"]
        }
    """
    [books] = Project(tmp_path, {"main.tf": module}).read().tables
    assert [each["AttributeName"] for each in books.creation["AttributeDefinitions"]] == ["isbn", "year"]
    [index] = books.creation["GlobalSecondaryIndexes"]
    assert sorted(index["Projection"]["NonKeyAttributes"]) == ["author", "title"]


@pytest.mark.parametrize(
    "outside", ["local.names[0 - 1]", "slice(local.names, 0, 3)[0]", "slice(local.names, -1, 2)[0]"]
)
def test_an_index_outside_a_list_is_an_error_that_try_catches(outside, tmp_path):
    module = f"""
        locals {{ names = ["first", "last"] }}
        resource "aws_dynamodb_table" "books" {{
          name = try({outside}, "none-${{slice(local.names, 1, 2)[0]}}")
          KEYS
        }}
    """
    assert Project(tmp_path, {"main.tf": module}).names() == ["none-last"]


@pytest.mark.parametrize("tags", ["merge({}, data.aws_x.it)", "{ for k, v in data.aws_x.it : k => v }"])
@pytest.mark.parametrize("declared", ['data "aws_x" "it" {}', ""])
def test_an_object_with_unknown_attributes_gets_a_note_if_all_are_used(tmp_path, tags, declared):
    text = f'{declared}\nresource "aws_dynamodb_table" "it" {{\nname = "books"\ntags = {tags}\nKEYS\n}}'
    assert Project(tmp_path, {"main.tf": text}).read().notes == [
        "main.tf:4: data.aws_x.it is used as a whole; its computed attributes are left out"
    ]
