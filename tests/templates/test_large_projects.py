import pytest

from templates.declaring import Project, resource
from trinamo.templates import Given
from trinamo.templates.initial_data import read_initial

MODULE = 'variable "tier" {}\nresource "aws_dynamodb_table" "books" {\nname = "books-${var.tier}"\nKEYS\n}\n'
OPEN = {"Parameters": {"Site": {"Type": "String"}}}


def stack(url, **more):
    return {"Type": "AWS::CloudFormation::Stack", "Properties": {"TemplateURL": {"Fn::Sub": url}}, **more}


@pytest.mark.parametrize("start", ["https://b.example/v1/", "https://${Site}.example/${Site}", "${Site}/"])
def test_nested_stacks_of_one_name_are_found_in_their_folders_without_a_parameter(tmp_path, start):
    files = {
        "main.json": OPEN | {"Resources": {"A": stack(f"{start}a/main.json")}},
        "a/main.json": OPEN | {"Resources": {"T": resource("books"), "B": stack(f"{start}b/main.json")}},
        "b/main.json": {"Resources": {"T": resource("loans")}},
    }
    initial = Project(tmp_path, files).read()
    assert [each.name for each in initial.tables] == ["books", "loans"]
    [note] = initial.notes
    assert "a/main.json, b/main.json are used instead" in note


def test_a_parameter_that_chooses_the_file_is_required(tmp_path):
    files = {
        "main.json": OPEN | {"Resources": {"A": stack("https://b.example/${Site}.json")}},
        "east.json": {"Resources": {"T": resource("books")}},
    }
    project = Project(tmp_path, files)
    assert "--parameter Site=" in project.refusal()
    assert project.names(Site="east") == ["books"]


@pytest.mark.parametrize("has_table", [False, True])
def test_a_condition_needs_its_parameter_only_for_a_part_with_tables(tmp_path, has_table):
    files = {
        "main.json": OPEN
        | {
            "Conditions": {"On": {"Fn::Equals": [{"Ref": "Site"}, "a"]}},
            "Resources": {"T": resource("books"), "A": stack("a.json", Condition="On")},
        },
        "a.json": {"Resources": {"T": resource("loans") if has_table else {"Type": "AWS::SQS::Queue"}}},
        "root/main.tf": MODULE + 'module "a" {\nsource = "../a"\ncount = var.copies\n}',
        "a/main.tf": MODULE if has_table else 'resource "aws_sqs_queue" "a" {}',
    }
    project = Project(tmp_path, files)
    assert len(project.read().notes) == len(project.read("root", tier="a").notes) == has_table


def test_named_files_of_variables_override_in_their_order(tmp_path):
    files = {
        "main.tf": MODULE,
        "terraform.tfvars": 'tier = "a"',
        "env/b.tfvars": 'tier = "b"',
        "env/c.tfvars.json": {"tier": "c"},
    }
    project = Project(tmp_path, files)

    def read(*names, **parameters):
        initial = read_initial([tmp_path / each for each in names], Given(parameters))
        return [each.name for each in initial.tables] + initial.notes

    assert read("env/b.tfvars", ".") == ["books-b"]
    assert read("main.tf", "env/b.tfvars", "env/c.tfvars.json") == ["books-c"]
    assert read(".", "env/b.tfvars", tier="d") == ["books-d"]
    assert "the directory of its module too" in project.refusal("env/b.tfvars")
    with pytest.raises(ValueError, match="No such file"):
        read(".", "gone.tfvars", tier="d")


def test_an_amplify_folder_gives_its_old_and_its_built_storage(tmp_path):
    template = OPEN | {"Resources": {"T": resource({"Ref": "Site"})}}
    files = {
        "amplify/backend/backend-config.json": {},
        "amplify/backend/storage/c/cli-inputs.json": {"partitionKey": {}},
    }
    for folder, name in (
        ("backend/storage/a", "books"),
        ("backend/storage/b/build", "loans"),
        ("#current-cloud-backend/storage/a", "old"),
    ):
        files |= {
            f"amplify/{folder}/x-cloudformation-template.json": template,
            f"amplify/{folder}/parameters.json": {"Site": name},
        }
    initial = Project(tmp_path, files).read("amplify")
    assert [each.name for each in initial.tables] == ["books", "loans"]
    [note] = initial.notes
    assert "amplify push" in note


@pytest.mark.parametrize("path", ["live", "live/qa", "live/qa/terragrunt.hcl"])
def test_terragrunt_is_told_what_to_give(tmp_path, path):
    project = Project(tmp_path, {"live/qa/terragrunt.hcl": "inputs = {}", "live/qa/common.yaml": "a: 1"})
    assert "terragrunt show -json" in project.refusal(path)


def test_notes_with_one_cause_are_one_line(tmp_path):
    calls = "".join(f'module "m{n}" {{ source = "example/m{n}/aws" }}\n' for n in range(30))
    tables = "".join(
        f'resource "aws_dynamodb_table" "t{n}" {{\nname = "books{n}"\ntags = {{ a = var.owner }}\nKEYS\n}}\n'
        for n in range(9)
    )
    modules, tags = Project(tmp_path, {"main.tf": calls + tables}).read().notes
    assert "terraform init" in modules
    assert "main.tf:2," in modules
    assert "--parameter owner=" in tags
