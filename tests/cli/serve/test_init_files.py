"""What `--init` makes of CSV seeds, of the settings beside a template, and of tables that differ by Region."""

from pathlib import Path

import click
import pytest

from server.test_initial_changes import EU, US, template
from server.test_project_load import write
from trinamo.access.aliases import Alias
from trinamo.cli.serve.csv_seeds import InitPath
from trinamo.cli.serve.initial import read_init
from trinamo.server.init.lacking import ignored_settings

MODULE = """
resource "aws_dynamodb_table" "it" {
  name         = "NAME"
  billing_mode = "PAY_PER_REQUEST"
  hash_key     = "pk"
  attribute {
    name = "pk"
    type = "S"
  }
}
"""


def read(*values, parameters=(), **more):
    init = [InitPath().convert(each, None, None) for each in values]
    return read_init(init, parameters, (), (), shared=False, **more)[0]


@pytest.fixture(autouse=True)
def _project(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    for name in "AWS_REGION", "AWS_DEFAULT_REGION", "TF_WORKSPACE":
        monkeypatch.delenv(name, raising=False)
    write("stack.json", template(numbers=["pk"]))
    Path("tab.csv").write_bytes("pk;city;price;zip\r\n1;Köln;2.50;01067\r\n".encode("utf-8-sig"))


def test_a_csv_file_seeds_its_table_and_names_columns_of_numbers():
    initial = read(".", "tab.csv")
    item = {"pk": {"N": "1"}, "city": {"S": "Köln"}, "price": {"S": "2.50"}, "zip": {"S": "01067"}}
    assert initial.tables[0].items == [item]
    [note] = initial.notes
    assert note.endswith("add --types price=N")
    Path("more.csv").write_text("pk\n2\n")
    initial = read("stack.json", "tab.csv", "tab=more.csv", types={"price": "N", "cost": "N"}, region=EU)
    expected = [item | {"price": {"N": "2.50"}}, {"pk": {"N": "2"}}]
    assert [table.items for table in initial.tables] == [expected, expected]
    assert initial.notes == ["--types: no CSV file has a value in a column cost"]


@pytest.mark.parametrize(
    ("values", "text", "error"),
    [
        (
            ["stack.json", "x.csv"],
            "pk\n1\n",
            "table x is not declared: name one of tab with --init TABLE=x.csv",
        ),
        (["x.csv"], "pk\n1\n", "give its template with another --init"),
        (["stack.json", "tab=x.csv"], "pk,a\n1,b\n,c\n", "x.csv:3: the item lacks the key pk"),
        (["stack.json", "tab=x.csv"], "pk\none\n", "x.csv:2: 'one' in column pk is not of type N"),
        (["tab=."], "", "needs a .csv or .tsv file"),
    ],
)
def test_a_wrong_seed_is_named(values, text, error):
    Path("x.csv").write_text(text)
    with pytest.raises((ValueError, click.BadParameter), match=error):
        read(*values)


def test_only_settings_that_would_change_a_table_get_a_note():
    stack = template(TableName={"Fn::Sub": "tab-${Stage}"}) | {"Parameters": {"Stage": {"Default": "prod"}}}
    write("stack.json", stack)
    Path("samconfig.toml").write_text(
        f'[default.deploy.parameters]\nregion = "{EU}"\nparameter_overrides = "Stage=\\"qa\\""\n'
    )
    assert read("stack.json").notes == [
        f"samconfig.toml is not used; it would give table tab-qa in {EU}: add --parameter Stage=qa --region {EU}"
    ]
    assert read("stack.json", parameters=["Stage=dev"], region=EU).notes == []
    Path("samconfig.toml").write_text("[default")
    assert read("stack.json").notes == []

    Path("module/.terraform").mkdir(parents=True)
    Path("module/.terraform/environment").write_text("qa")
    Path("module/main.tf").write_text(MODULE.replace("NAME", "fixed"))
    assert read("module").notes == []
    Path("module/main.tf").write_text(MODULE.replace("NAME", "it-${terraform.workspace}"))
    [note] = read("module").notes
    assert note.endswith(f"table it-qa in {US}: add --parameter terraform.workspace=qa")


def test_a_table_that_differs_in_us_east_1_gets_no_alias():
    assert [table.alias for table in read("stack.json", region=EU).tables] == [None, Alias("tab", EU, "tab")]
    stream = {"Fn::If": ["InUs", {"StreamViewType": "KEYS_ONLY"}, {"Ref": "AWS::NoValue"}]}
    conditions = {"Conditions": {"InUs": {"Fn::Equals": [{"Ref": "AWS::Region"}, US]}}}
    write("stack.json", template(StreamSpecification=stream) | conditions)
    tables = read("stack.json", region=EU).tables
    assert [(table.region, table.alias) for table in tables] == [(EU, None), (None, None)]


def test_a_template_that_fails_in_the_region_of_the_profile_stays_in_us_east_1():
    name = {"Fn::FindInMap": ["Names", {"Ref": "AWS::Region"}, "it"]}
    write("stack.json", template(TableName=name) | {"Mappings": {"Names": {US: {"it": "east"}}}})
    initial = read("stack.json", region=EU)
    assert [(table.name, table.region) for table in initial.tables] == [("east", None)]
    assert initial.notes[0].endswith(f"the Region {EU} is not used")


def test_a_stream_that_another_engine_ignores_is_named():
    stream = {"StreamSpecification": {"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"}}
    assert (ignored_settings(stream, {}), ignored_settings(stream, stream)) == (["the stream"], [])


@pytest.mark.parametrize("named", [US, EU])
def test_a_seed_reaches_a_table_under_each_of_its_names(named):
    write("stack.json", template(TableName={"Fn::Sub": "tab-${AWS::Region}"}))
    tables = read("stack.json", f"tab-{named}=tab.csv", region=EU).tables
    assert [(table.name, len(table.items)) for table in tables] == [(f"tab-{EU}", 1), (f"tab-{US}", 1)]


def test_the_note_about_settings_shows_no_parameter_that_the_tables_ignore():
    parameters = {"Stage": {"Default": "prod"}, "Password": {"Type": "String", "NoEcho": True}}
    write("stack.json", template(TableName={"Fn::Sub": "tab-${Stage}"}) | {"Parameters": parameters})
    Path("samconfig.toml").write_text(
        '[default.deploy.parameters]\nparameter_overrides = "Password=hidden Stage=qa"\n'
    )
    [note] = read("stack.json").notes
    assert note.endswith(": add --parameter Stage=qa")


def test_a_table_with_other_items_in_us_east_1_gets_no_alias():
    item = """
resource "aws_dynamodb_table_item" "it" {
  table_name = aws_dynamodb_table.it.name
  hash_key   = "pk"
  item       = jsonencode({ pk = { S = data.aws_region.here.name } })
}
data "aws_region" "here" {}
"""
    Path("main.tf").write_text(MODULE.replace("NAME", "tab") + item)
    tables = read("main.tf", region=EU).tables
    assert [(table.items, table.alias) for table in tables] == [
        ([{"pk": {"S": region}}], None) for region in (EU, US)
    ]
