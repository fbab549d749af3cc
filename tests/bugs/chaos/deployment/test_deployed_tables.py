import itertools
import os

import pytest

from bugs.chaos.deployment.deploying import (
    DELETE,
    KEY,
    QUERY,
    allow,
    check,
    function,
    indexed,
    level,
    sam,
    table,
)
from trinamo.model.requests import errors
from trinamo.templates.deployment import read_deployment

ALL = function(allow("*", "*"))
PUT = "PutItem", {"TableName": "books", "Item": KEY | {"due": {"N": "1"}}}
SORTED = [{"AttributeName": "isbn", "KeyType": "HASH"}, {"AttributeName": "author", "KeyType": "RANGE"}]


@pytest.mark.parametrize(
    ("changes", "sent", "expected"),
    [
        ({"GlobalSecondaryIndexes": []}, QUERY, "confirmed"),
        ({"GlobalSecondaryIndexes": []}, DELETE, ""),
        (
            {"GlobalSecondaryIndexes": {"Fn::If": ["IsProd", indexed()["GlobalSecondaryIndexes"], []]}},
            QUERY,
            "advice",
        ),
        (indexed(name="authors"), QUERY, "advice"),
        (indexed(name={"Ref": "Open"}), QUERY, ""),
        (indexed(key="writer"), QUERY, "confirmed"),
        (
            indexed(projection="KEYS_ONLY"),
            ("Query", QUERY[1] | {"FilterExpression": "title = :t"}),
            "confirmed",
        ),
        (
            indexed(projection="KEYS_ONLY"),
            ("Query", QUERY[1] | {"ProjectionExpression": "isbn, title"}),
            "confirmed",
        ),
        (indexed(projection="KEYS_ONLY"), ("Query", QUERY[1] | {"ProjectionExpression": "isbn"}), ""),
        ({"KeySchema": SORTED}, DELETE, "confirmed"),
        ({"KeySchema": SORTED}, ("Scan", {"TableName": "books"}), ""),
        (indexed(key="due"), PUT, "advice"),
        ({"TimeToLiveSpecification": {"AttributeName": "due", "Enabled": False}}, PUT, "advice"),
        ({"TimeToLiveSpecification": {"AttributeName": "other", "Enabled": False}}, PUT, ""),
    ],
)
def test_a_difference_is_reported_only_if_it_matters_to_the_request(tmp_path, changes, sent, expected):
    assert level(tmp_path, sam(ALL, Books=table(**changes)), sent) == expected
    assert level(tmp_path, sam(ALL), sent) == ""


def test_a_transaction_that_the_tests_own_table_rejects_as_invalid_is_not_blamed_on_the_template(tmp_path):
    files = sam(ALL, Books=table(**indexed(key="due")))
    sent = "TransactWriteItems", {"TransactItems": [{"Put": PUT[1]}]}
    for reason, expected in (
        (errors.validation("wrong type"), ""),
        (errors.conditional_check_failed(), "advice"),
    ):
        assert level(tmp_path, files, sent, answer=errors.transaction_canceled([reason])) == expected


def test_a_ttl_that_only_the_tests_enable_is_reported(tmp_path):
    update = (
        "UpdateItem",
        DELETE[1] | {"UpdateExpression": "SET #d = :d", "ExpressionAttributeNames": {"#d": "due"}},
    )
    assert level(tmp_path, sam(ALL), update, expiry="due") == "advice"
    books = table(TimeToLiveSpecification={"AttributeName": "due", "Enabled": True})
    assert level(tmp_path, sam(ALL, Books=books), update, expiry="due") == ""


def test_a_table_is_matched_by_its_variable_or_by_a_key_that_no_other_table_has(tmp_path):
    lend, unnamed = (
        function(allow("GetItem"), Environment={"Variables": {"BOOKS": {"Ref": "Books"}}}),
        table(TableName=None),
    )
    sent = "DeleteItem", DELETE[1] | {"TableName": "local"}
    assert level(tmp_path, sam(lend, Books=unnamed), sent) == "advice"
    two = sam(lend, Books=unnamed, Drafts=unnamed)
    assert level(tmp_path, two, sent, environment={"BOOKS": "local"}) == "confirmed"
    suite = check(tmp_path, two, sent)
    assert not suite.findings()
    *_, counts, remedy = suite.coverage.lines()
    assert counts == "  deployment: checked 0 of 1 request site against a role in template.json"
    assert remedy.endswith("(the table local matches no single deployed table)")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("sent", "expected"),
    [
        (DELETE, "advice"),
        (QUERY, "advice"),
        (("DeleteItem", {"TableName": "books", "Key": {"isbn": {"N": "1"}}}), ""),
        (("Query", QUERY[1] | {"IndexName": "by-year"}), ""),
        (("Scan", {"TableName": "books"}), ""),
    ],
)
def test_a_mocked_table_is_matched_by_a_key_or_an_index_that_no_other_table_has(tmp_path, sent, expected):
    lend, unnamed = function(allow("GetItem")), table(TableName=None)
    sent = sent[0], sent[1] | {"TableName": "local"}
    assert level(tmp_path, sam(lend, Books=unnamed), sent, is_mocked=True) == expected
    assert level(tmp_path, sam(lend, Books=unnamed, Drafts=unnamed), sent, is_mocked=True) == ""


@pytest.mark.slow
@pytest.mark.parametrize("is_mocked", [False, True])
@pytest.mark.parametrize("name", ["local", "books"])
@pytest.mark.parametrize(("action", "expected"), [("GetItem", "advice"), ("DeleteItem", "")])
def test_the_functions_own_template_decides_between_similar_tables(
    tmp_path, action, expected, name, is_mocked
):
    [sibling] = sam(function(allow("*"), CodeUri="."), Books=table(TableName="archive")).values()
    files = sam(function(allow(action)), Books=table(TableName="library")) | {"old/stack.json": sibling}
    suite = check(tmp_path, files, ("DeleteItem", DELETE[1] | {"TableName": name}), is_mocked=is_mocked)
    assert " ".join("confirmed" if each.confirmed else "advice" for each in suite.findings()) == expected
    assert len(suite.coverage.deployment.of_handlers) == 1


def test_in_the_functions_own_template_a_fitting_key_beats_a_name(tmp_path):
    tables = {"Books": table(TableName=None), "Shelves": table(TableName=None, KeySchema=SORTED)}
    files = sam(function(allow("DeleteItem")), **tables) | {"old/stack.json": {"Resources": tables}}
    suite = check(tmp_path, files, ("DeleteItem", DELETE[1] | {"TableName": "shelves"}))
    assert (suite.findings(), len(suite.coverage.deployment.of_handlers)) == ([], 1)


def test_a_shared_table_of_another_template_is_still_matched(tmp_path):
    shared = {"Resources": {"Loans": table(TableName="prod-loans")}}
    files = sam(function(allow("GetItem"), allow("DeleteItem", "arn:aws:dynamodb:*:*:table/prod-loans")))
    suite = check(tmp_path, files | {"data.json": shared}, ("DeleteItem", DELETE[1] | {"TableName": "loans"}))
    assert (suite.findings(), len(suite.coverage.deployment.checked)) == ([], 1)


def test_discovery_skips_what_is_not_deployed_and_lists_what_is_broken(tmp_path):
    [template] = sam(ALL).values()
    files = {f"{folder}/stack.json": template for folder in ("infra", "tests", "node_modules/a", ".aws-sam")}
    os.mkfifo(tmp_path / "pipe.yaml")
    (tmp_path / "loop").symlink_to(tmp_path)
    coverage = check(
        tmp_path, files | {"bad.yaml": "Type: AWS::DynamoDB::Table\n{{", ".git/HEAD": ""}
    ).coverage
    assert coverage.deployment.templates == {"infra/stack.json"}
    assert any(each.startswith("bad.yaml (") for each in coverage.deployment.unresolved)
    assert read_deployment(tmp_path / "src").templates == ["../infra/stack.json"]
    assert read_deployment(tmp_path, ["tests"]).templates == ["tests/stack.json"]
    assert not read_deployment(tmp_path, ["none"]).templates
    with pytest.raises(ValueError, match="gone does not exist"):
        read_deployment(tmp_path, ["gone"])


def test_discovery_gives_up_after_its_steps_unless_the_templates_are_named(tmp_path, monkeypatch):
    monkeypatch.setattr("trinamo.templates.deployment.SURVEY_STEPS_MAX", 200)
    [reason] = check(tmp_path, sam(ALL)).coverage.deployment.unresolved
    assert reason == "all templates (reading them takes more than 200 steps)"
    assert level(tmp_path, sam(function(allow("GetItem"))), chosen=["template.json"]) == "confirmed"


def test_a_slow_machine_reads_the_same_templates(tmp_path, monkeypatch):
    hours = itertools.count(step=3600)
    monkeypatch.setattr("time.thread_time", lambda: next(hours))
    assert level(tmp_path, sam(function(allow("GetItem")))) == "confirmed"


@pytest.mark.parametrize("label", ["books", "BooksTable"])
def test_a_resource_with_the_name_of_the_table_is_matched_although_its_key_differs(tmp_path, label):
    resources = {label: table(TableName="prod-a", KeySchema=SORTED), "Locks": table(TableName="prod-b")}
    [finding] = check(tmp_path, {"template.json": {"Resources": resources}}).findings()
    assert f"the deployed table {label} has the key (isbn, author)" in finding.evidence
    assert not finding.confirmed
