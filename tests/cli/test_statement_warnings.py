"""A server performs the forms of `?` that AWS rejects, and warns once about each."""

import pytest

from cli.test_dev import EXIT_SECONDS_MAX, running
from upstream.engines import key, table

pytestmark = pytest.mark.slow


def test_each_form_gets_one_warning_with_the_right_form():
    with running("--nodes", "1") as dev:
        dev.call("CreateTable", table("notes"))
        insert = {"Statement": "INSERT INTO notes VALUE ?", "Parameters": [{"M": key()}]}
        dev.call("ExecuteTransaction", {"TransactStatements": [insert]})
        for value in "{'a': ?}", "<<?>>", "[?]":
            text = f"UPDATE notes SET modified = {value} WHERE id = 'a' RETURNING MODIFIED NEW *"
            response = dev.call("ExecuteStatement", {"Statement": text, "Parameters": [{"N": "1"}]})
        assert response["Items"] == [{"modified": {"L": [{"N": "1"}]}}]
        dev.process.terminate()
        _, errors = dev.process.communicate(timeout=EXIT_SECONDS_MAX)
    whole_item, nested = errors.splitlines()
    assert "each attribute as a parameter" in whole_item
    assert "the whole value as one parameter" in nested
