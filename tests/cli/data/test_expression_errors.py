"""An error about an expression shows what the user wrote, and not the command's placeholders."""

import json

import pytest

from cli.calls import error_of, output_of

KEY = '{"id": "a"}'


@pytest.fixture(autouse=True)
def table(cluster):
    output_of("table", "create", "books", "id")


@pytest.mark.parametrize(
    ("command", "shown"),
    [
        (("query", "books", "id = isbn-007"), 'near: "isbn - 007"; put strings in quotes'),
        (("query", "books", "id = emma"), "put strings in quotes"),
        (("scan", "books", "--filter", "shelf = 3 floor"), 'token: "floor", near: "3 floor"'),
        (("scan", "books", "--filter", "a = ':v1' true"), '":v1" true'),
        (("scan", "books", "--filter", "a IN (0,1,2,3,4,5,6,7,8,9,50 60)"), "50 60"),
        (("scan", "books", "--select", "first-name"), "first - name"),
        (("item", "put", "books", KEY, "--if", "year 1815"), "year 1815"),
        (("item", "update", "books", KEY, "year = 1815"), 'token: "year"'),
        (("item", "delete", "books", KEY, "--if", "year 1815"), "year 1815"),
    ],
)
def test_an_error_has_the_names_and_values(command, shown):
    assert shown in error_of(*command, status=1)


def test_a_transaction_shows_the_names_of_the_wrong_action():
    actions = [
        {"check": "books", "key": {"id": "a"}, "if": "(shelf = 3)"},
        {"check": "books", "key": {"id": "b"}, "if": "(year = 1815"},
    ]
    assert 'near: "1815"' in error_of("item", "transact", "-", stdin=json.dumps(actions).encode(), status=1)


def test_the_placeholders_of_a_file_in_the_format_of_aws_are_kept():
    delete = {"TableName": "books", "Key": {"id": {"S": "a"}}, "ConditionExpression": "#n0 - #n0"}
    action = {"Delete": delete | {"ExpressionAttributeNames": {"#n0": "year"}}}
    error = error_of("item", "transact", "-", stdin=json.dumps(action).encode(), status=1)
    assert error.endswith('near: "#n0 - #n0"\n')
