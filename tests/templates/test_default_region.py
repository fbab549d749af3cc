"""Tables get a copy in us-east-1, unless their own template cannot be evaluated there."""

import pytest

from templates.declaring import Project, resource
from trinamo.templates import Given
from trinamo.templates.initial_data import read_initial

ENVIRONMENT = {"AWS_REGION": "eu-west-1"}
BOOKS = {"Resources": {"Books": resource("books")}}
ITEM = {"isbn": {"S": "1"}}


def european(**resources):
    maps = resource({"Fn::FindInMap": ["Names", {"Ref": "AWS::Region"}, "maps"]})
    return {"Mappings": {"Names": {"eu-west-1": {"maps": "maps"}}}, "Resources": {"Maps": maps, **resources}}


def nested(url, **parameters):
    return {
        "Type": "AWS::CloudFormation::Stack",
        "Properties": {"TemplateURL": url, "Parameters": parameters},
    }


def copies(initial):
    return {table.name: table.items for table in initial.tables if table.region is None}


@pytest.mark.parametrize("name", ["maps.json", "Maps.template.json"])
@pytest.mark.parametrize("as_directory", [False, True])
def test_a_template_that_fails_there_loses_only_its_own_tables(tmp_path, name, as_directory):
    files = {
        name: european(),
        "books.json": BOOKS,
        "items.json": {"items": {"books": [ITEM], "maps": [ITEM]}},
    }
    Project(tmp_path, files)
    paths = [tmp_path] if as_directory else [tmp_path / each for each in files]
    initial = read_initial(paths, Given({}, ENVIRONMENT))
    assert {table.name for table in initial.tables if table.region} == {"books", "maps"}
    assert copies(initial) == {"books": [ITEM]}
    [note] = initial.notes
    assert note.startswith(f"{tmp_path / name}:")
    assert note.endswith("has no us-east-1, maps; clients in us-east-1 do not find the tables of this part")


def test_a_nested_template_is_not_read_by_itself_when_its_parent_fails_there(tmp_path):
    child = {"Parameters": {"Name": {"Default": "unused"}}, "Resources": {"It": resource({"Ref": "Name"})}}
    files = {"a.json": european(Child=nested("child.json", Name="loans")), "child.json": child}
    initial = Project(tmp_path, files).read(".", ENVIRONMENT)
    assert ([table.name for table in initial.tables], len(initial.notes)) == (["maps", "loans"], 1)


def test_a_part_that_fails_in_all_regions_gets_one_note(tmp_path):
    resources = BOOKS["Resources"] | {"Child": nested({"Fn::Sub": "${AWS::Region}.json"})}
    initial = Project(tmp_path, {"a.json": {"Resources": resources}}).read(".", ENVIRONMENT)
    assert (copies(initial), len(initial.notes)) == ({"books": []}, 1)


@pytest.mark.parametrize("argument", ["name", "region"])
def test_a_data_source_that_names_a_region_returns_it_for_every_copy(tmp_path, argument):
    module = """
        data "aws_region" "other" { ARGUMENT = "us-west-2" }
        resource "aws_dynamodb_table" "books" {
          name         = "books-${data.aws_region.other.id}"
          billing_mode = "PAY_PER_REQUEST"
          hash_key     = "isbn"
          attribute {
            name = "isbn"
            type = "S"
          }
        }
    """
    initial = Project(tmp_path, {"main.tf": module.replace("ARGUMENT", argument)}).read(".", ENVIRONMENT)
    assert [table.name for table in initial.tables] == ["books-us-west-2"] * 2
    unknown = module.replace('ARGUMENT = "us-west-2"', f"{argument} = var.other") + 'variable "other" {}\n'
    initial = Project(tmp_path, {"main.tf": unknown}).read(".", ENVIRONMENT)
    assert initial.tables[0].name == "books-eu-west-1"
    assert "the Region is left out" in initial.notes[0]
