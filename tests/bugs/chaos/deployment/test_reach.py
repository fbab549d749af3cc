import json

import pytest

from bugs.chaos.deployment.deploying import allow, check, function, sam, table
from trinamo.bugs.chaos.coverage import Coverage

LEND = sam(function(allow("DeleteItem")))
NAME = "name the templates with dynamodb_deployment or --deployment"
NOTHING = "checked 0 of 1 request site against a role, because no usable infrastructure template was found"
UNCHECKED = "checked 0 of 1 request site against a role in template.json"
CHECKED = "checked 1 of 1 request site against a role in template.json"


def lines(*arguments, **named):
    found = list(check(*arguments, **named).coverage.lines())
    start = next((at for at, each in enumerate(found) if each.startswith("  deployment: ")), len(found))
    return [each.strip().removeprefix("deployment: ") for each in found[start:]]


@pytest.mark.parametrize(
    ("files", "expected"),
    [
        (LEND, [CHECKED]),
        ({}, []),
        (
            {"infra/cdk.json": {}, "addons/a/cdk.json": {}},
            [NOTHING, "to check more, run `cdk synth` in infra"],
        ),
        (
            sam(function("CompanyPolicy")),
            [
                UNCHECKED,
                "to check more, resolve the role of Lend (the policy CompanyPolicy is only known on AWS)",
            ],
        ),
        (
            {"template.json": {"Resources": {"Books": table()}}},
            [UNCHECKED, f"to check more, {NAME}, also those with the roles"],
        ),
    ],
)
def test_the_summary_counts_the_checked_sites_and_says_what_would_check_more(tmp_path, files, expected):
    assert lines(tmp_path, files) == expected


def test_an_unbuilt_app_is_named_only_for_code_that_no_template_deploys(tmp_path):
    files = sam(function("CompanyPolicy")) | {"web/cdk.json": {}}
    assert lines(tmp_path, files)[1].startswith("to check more, resolve the role of Lend")
    assert lines(tmp_path, files, at="web/cart.py:4:remove")[1] == "to check more, run `cdk synth` in web"


def test_the_summary_says_if_no_handler_was_on_the_stack(tmp_path):
    assert lines(tmp_path, LEND, at="lib/store.py:4:remove") == [
        f"{CHECKED}, 0 of them with a handler's own role",
        "to check more, call the functions' handlers in tests",
    ]


def test_the_summary_says_why_it_counts_more_sites_than_chaos(tmp_path):
    coverage = check(tmp_path, LEND).coverage
    repeat = check(tmp_path, LEND, at="src/loans.py:2:lend").coverage
    coverage.deployment.merge(repeat.deployment.tree())
    assert list(coverage.lines())[-2:] == [
        "  deployment: checked 2 of 2 request sites against a role in template.json",
        "    the total includes 1 site that chaos does not count, such as those that only fixtures or repeats reach",
    ]


def test_a_check_that_is_off_says_nothing(tmp_path):
    assert lines(tmp_path, LEND, chosen=["none"]) == []


def test_the_counts_of_several_processes_add_up(tmp_path):
    total = Coverage()
    for line in 1, 2, 2:
        coverage = check(tmp_path, LEND, at=f"src/loans.py:{line}:lend").coverage
        total.merge(json.loads(json.dumps(coverage.tree())))
    assert "  deployment: checked 2 of 2 request sites against a role in template.json" in total.lines()


MODULES = """
    variable "stage" {}
    variable "functions" {}
    module "books" {
      source     = "terraform-aws-modules/dynamodb-table/aws"
      name       = "books"
      hash_key   = "isbn"
      attributes = [{ name = "isbn", type = "S" }]
      tags       = merge({ a = "b" }, var.stage == "prod" ? { backup = "yes" } : {})
    }
    module "functions" {
      for_each                 = setsubtract(var.functions, ["other"])
      source                   = "terraform-aws-modules/lambda/aws"
      handler                  = "loans.${each.key}"
      source_path              = "src"
      attach_policy_statements = true
      policy_statements = { for name in fileset("policies/${each.key}", "*.json") : name => {
        actions   = jsondecode(file("policies/${each.key}/${name}"))
        resources = [module.books.dynamodb_table_arn]
      } }
    }
"""


def test_the_summary_names_the_variable_that_lists_the_functions(tmp_path):
    files = {"main.tf": MODULES, "policies/lend/table.json": '["dynamodb:GetItem"]'}
    assert "main.tf:11: these functions need a value for var.functions" in lines(tmp_path, files)[1]
    [finding] = check(tmp_path, files | {"terraform.tfvars": 'functions = ["lend", "other"]'}).findings()
    assert finding.confirmed


def test_a_table_that_cannot_be_read_is_named_with_a_cause(tmp_path):
    main = MODULES.replace('[{ name = "isbn", type = "S" }]', "[5]")
    assert "the table books: a value has an unexpected type" in lines(tmp_path, {"main.tf": main})[1]
