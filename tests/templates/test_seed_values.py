"""The values that a module computes for its items, and the files and plugins that add to a template."""

import pytest

from templates.declaring import Project, resource
from trinamo.templates import Given
from trinamo.templates.initial_data import read_initial


def table(name="books", more=""):
    return f'resource "aws_dynamodb_table" "t" {{\nname = "{name}"\n{more}\nKEYS\n}}\n'


def seed(key, more=""):
    item = f"item = jsonencode({{ isbn = {{ S = tostring({key}) }} }})"
    return f'resource "aws_dynamodb_table_item" "i" {{\ntable_name = "books"\n{more}\n{item}\n}}\n'


def keys_in(project):
    return [item["isbn"]["S"] for each in project.read(".").tables for item in each.items]


@pytest.mark.parametrize(
    ("expression", "value"),
    [
        ("4.35 * 100", "435"),
        ("ceil(50 * 1.1)", "55"),
        ("sum([0.1, 0.7])", "0.8"),
        ("0.1 + 0.2 == 0.3", "true"),
        ("1 / 3 * 3", "1"),
        ("1 / 3", "0.3333333333333333"),
        ("2 / 1000000", "0.000002"),
        ("1e23", "1" + "0" * 23),
        ("abs(-1234567890.1234567890123) + 1", "1234567891.1234567890123"),
        ("floor(0.99999999999999999999)", "0"),
        ('tonumber("1e-999999999")', "0"),
    ],
)
def test_arithmetic_keeps_decimal_digits(tmp_path, expression, value):
    assert keys_in(Project(tmp_path, {"main.tf": table() + seed(expression)})) == [value]


UUIDS = 'resource "random_uuid" "book" { count = 2 }\n'


def test_each_instance_of_a_uuid_has_its_own_value(tmp_path):
    module = table() + UUIDS + seed("random_uuid.book[count.index].result", "count = 2")
    assert keys_in(Project(tmp_path, {"main.tf": module})) == ["book-0", "book-1"]


@pytest.mark.parametrize(
    ("calls", "keys"),
    [({"a": 1}, ["book"]), ({"a": 2}, ["book-0", "book-1"]), ({"a": 1, "b": 1}, ["book-a", "book-b"])],
)
def test_each_call_of_a_module_has_its_own_uuid(tmp_path, calls, keys):
    blocks = [f'module "{name}" {{\nsource = "./one"\ncount = {count}\n}}\n' for name, count in calls.items()]
    child = 'resource "random_uuid" "book" {}\n' + seed("random_uuid.book.result")
    assert keys_in(Project(tmp_path, {"main.tf": table() + "".join(blocks), "one/main.tf": child})) == keys


def test_a_table_that_is_named_after_one_of_several_uuids_keeps_its_name(tmp_path):
    module = UUIDS + table("t${count.index}-${upper(random_uuid.book[count.index].id)}", "count = 2")
    assert Project(tmp_path, {"main.tf": module}).names() == ["t0-BOOK", "t1-BOOK"]


def test_items_for_an_undeclared_table_stop_the_start_only_if_their_file_is_named(tmp_path):
    items = {"books": [{"PutRequest": {"Item": {"isbn": {"S": "1"}}}}]}
    project = Project(tmp_path, {"main.tf": table("books-test"), "fill.json": items})
    [note] = project.read(".").notes
    assert note.endswith("items for table books, which is not declared; they are left out")
    with pytest.raises(ValueError, match="not declared"):
        read_initial([tmp_path, tmp_path / "fill.json"], Given({}))


def test_the_plugin_for_additional_stacks_is_noted(tmp_path):
    service = {
        "service": "library",
        "provider": {"name": "aws"},
        "plugins": ["serverless-plugin-additional-stacks"],
        "custom": {"additionalStacks": {"lasting": {"Resources": {"Loans": resource("loans")}}}},
        "resources": {"Resources": {"Books": resource("books")}},
    }
    [note] = Project(tmp_path, {"serverless.yml": service}).read().notes
    assert note.endswith("serverless-plugin-additional-stacks is left out")
