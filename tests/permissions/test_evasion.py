"""However a request is written, it does not get past a Deny or a condition."""

import copy
import json

import pytest

from permissions.requests import (
    ARN,
    DENIED,
    DOCS,
    Caller,
    allow,
    caller_with,
    deny,
    get,
    key,
    only,
    policy,
    put,
    query,
)
from trinamo.permissions.decisions import Case
from trinamo.permissions.needs import ApiCall, needs_of
from trinamo.permissions.policies import stored_policy
from trinamo.permissions.principals import read_principal
from trinamo.permissions.request_values import Resource

T = {"TableName": "docs"}
BOB = {"S": "bob"}
WHERE = "WHERE pk = ? AND sk = '1'"
OLD = {"ReturnValuesOnConditionCheckFailure": "ALL_OLD"}
SELECT = {"Statement": f"SELECT * FROM docs {WHERE}", "Parameters": [BOB]}
OF_BOB = [
    ("GetItem", get("bob")),
    ("PutItem", {**put("bob"), "ReturnValues": "ALL_OLD"}),
    ("UpdateItem", {**get("bob"), "AttributeUpdates": {"x": {"Value": BOB}}, "ReturnValues": "ALL_NEW"}),
    ("DeleteItem", {**get("bob"), "ReturnValues": "ALL_OLD"}),
    ("Query", query("bob", "#k", ExpressionAttributeNames={"#k": "pk"})),
    ("Query", {**T, "KeyConditions": {"pk": {"ComparisonOperator": "EQ", "AttributeValueList": [BOB]}}}),
    ("BatchGetItem", {"RequestItems": {"docs": {"Keys": [key("ann"), key("bob")]}}}),
    ("BatchWriteItem", {"RequestItems": {"docs": [{"DeleteRequest": {"Key": key("bob")}}]}}),
    ("TransactGetItems", {"TransactItems": [{"Get": get("bob")}]}),
    (
        "TransactWriteItems",
        {"TransactItems": [{"ConditionCheck": {**get("bob"), "ConditionExpression": "sk = pk", **OLD}}]},
    ),
    ("ExecuteStatement", SELECT),
    ("BatchExecuteStatement", {"Statements": [SELECT]}),
    ("ExecuteTransaction", {"TransactStatements": [{**SELECT, "Statement": f"DELETE FROM docs {WHERE}"}]}),
]
DECOYS = {
    **get("ann"),
    **put("ann"),
    **query("ann"),
    "IndexName": "kinds",
    "TableName": "other",
    "S": "ann",
    "N": None,
}
DECOYS |= {"PutRequest": put("ann"), "Put": put("ann"), "Get": get("ann"), "Select": "COUNT"}


def variants(tree):
    """Yield a tree with one member missing, of another type, or beside members that may be taken for it."""
    if isinstance(tree, dict):
        yield from ({name: decoy, **tree} for name, decoy in DECOYS.items() if name not in tree)
    for step in tree if isinstance(tree, dict) else range(len(tree)) if isinstance(tree, list) else ():
        for other in (None, 1, "", [], {}, [tree[step]], *variants(tree[step])):
            changed = copy.copy(tree)
            changed[step] = other
            yield changed


@pytest.mark.parametrize(
    "statements",
    [
        [allow(Condition=only("LeadingKeys", "ann"))],
        [allow(), deny(Condition={"ForAnyValue:StringEquals": {"dynamodb:LeadingKeys": "bob"}})],
    ],
    ids=["allow", "deny"],
)
@pytest.mark.slow
def test_no_malformed_request_reaches_the_item_of_another(cluster, statements):
    ann, sent = caller_with(cluster, *statements), 0
    before = cluster.request("GetItem", get("bob"))
    for operation, parameters in OF_BOB:
        for variant in (parameters, *variants(parameters)):
            sent += 1
            assert "secret of bob" not in json.dumps(ann.ask(operation, variant)), (operation, variant)
    assert cluster.request("GetItem", get("bob")) == before
    assert sent > 1_000


def test_those_requests_reach_the_item_only_without_the_policy(cluster):
    ann, snapshot = caller_with(cluster, allow(Condition=only("LeadingKeys", "ann"))), cluster.snapshot()
    for operation, parameters in OF_BOB:
        assert "AccessDenied" in json.dumps(ann.ask(operation, parameters))
        answer = json.dumps(Caller(cluster).ask(operation, parameters))
        assert "secret of bob" in answer or cluster.request("GetItem", get("bob")) == {}
        cluster.restore(snapshot)


@pytest.mark.parametrize(
    "table", ["docs", ARN + "docs", "arn:aws-cn:dynamodb:cn-north-1:123456789012:table/docs"]
)
def test_a_deny_holds_under_every_name_of_a_shared_table(cluster, table):
    caller = caller_with(cluster, allow(), deny("*", "arn:aws:dynamodb:eu-west-1:111111111111:table/docs"))
    assert Caller(cluster).code("GetItem", get("bob", table)) == ""
    assert caller.code("GetItem", get("bob", table)) == DENIED
    assert caller.code("BatchGetItem", {"RequestItems": {table: {"Keys": [key("bob")]}}}) == DENIED
    for name in (f"{table}/index/kinds", f"{table}/stream/1", f"{table}\n", f" {table}"):
        assert caller.code("Scan", {"TableName": name}) == "ValidationException"


def test_the_start_of_a_page_does_not_lead_to_other_keys(cluster):
    ann = caller_with(cluster, allow(Condition=only("LeadingKeys", "ann")))
    for forward in (True, False):
        answer = ann.ask(
            "Query",
            query("ann", ExclusiveStartKey=key("bob", "0" if forward else "2"), ScanIndexForward=forward),
        )
        assert answer["Code"] == "ValidationException"


def test_a_backup_is_not_found_under_the_name_of_another_table(cluster):
    arn = cluster.request("CreateBackup", {**T, "BackupName": "copy"})["BackupDetails"]["BackupArn"]
    caller = caller_with(cluster, allow(), deny("*", ARN + "docs/*"))
    assert caller.code("DeleteBackup", {"BackupArn": arn}) == DENIED
    assert (
        caller.code("DeleteBackup", {"BackupArn": arn.replace("/docs/", "/other/")})
        == "BackupNotFoundException"
    )


def test_invalid_requests_and_missing_tables_have_their_usual_errors(cluster):
    ann = caller_with(cluster, allow(Condition=only("LeadingKeys", "ann")))
    for operation, parameters in (
        ("GetItem", {}),
        ("GetItem", {"TableName": 1}),
        ("GetItem", get("ann", "missing")),
        ("GetItem", {**T, "Key": {"sk": BOB}}),
        ("Query", query("ann", "sk")),
        ("Query", query("ann", IndexName="missing")),
        ("Query", {**T, "KeyConditionExpression": "pk ="}),
        ("ExecuteStatement", {"Statement": "SELECT"}),
        ("ExecuteTransaction", {"TransactStatements": [{"Statement": "SELECT"}]}),
        ("BatchExecuteStatement", {"Statements": [SELECT] * 26}),
        ("GetRecords", {"ShardIterator": "x"}),
    ):
        assert ann.ask(operation, parameters) == Caller(cluster).ask(operation, parameters)


@pytest.mark.parametrize(
    ("condition", "reason"),
    [
        ({"StringEquals": {"aws:SourceVpce": "vpce-1"}}, "only AWS knows aws:sourcevpce"),
        ({"StringSimilar": {"aws:username": "a"}}, "the condition operator StringSimilar is unknown"),
        (
            {"StringEquals": {"dynamodb:SortKeys": "a"}},
            "the condition key dynamodb:SortKeys cannot be evaluated",
        ),
        ("nonsense", "a Condition must be an object"),
    ],
)
def test_a_stored_condition_that_cannot_be_evaluated_refuses_what_depends_on_it(condition, reason):
    """Earlier releases stored any condition."""

    def decide(operation, own, attached):
        call = ApiCall(operation, get("ann"), "0" * 12, "us-east-1")
        resource = Resource(
            stored_policy(json.dumps(policy(attached | {"Principal": "*", "Condition": condition})))
        )
        return Case(
            call, needs_of(call)[0], read_principal({"policy": own}, call.account), resource, 0
        ).decide()

    for own, attached in ((policy(allow()), deny("GetItem")), (policy(), allow("GetItem"))):
        assert reason in decide("GetItem", own, attached).error.members["Message"]
    assert decide("DeleteItem", policy(allow()), deny("GetItem")).error is None
    assert decide("GetItem", policy(allow()), allow("GetItem")).error is None


@pytest.mark.slow
@pytest.mark.parametrize(
    ("statement", "reason"),
    [
        (
            allow(Condition={"StringSimilar": {"aws:username": "a"}}),
            "statement 1: the condition operator StringSimilar",
        ),
        (allow(Condition={"NullIfExists": {"aws:username": "true"}}), "operator NullIfExists"),
        (
            deny(Sid="Keys", Condition={"StringEquals": {"dynamodb:LeadingKey": "a"}}),
            "statement Keys: the condition key",
        ),
        (
            deny(Condition={"StringEquals": {"aws:username": "${aws:usrname}"}}),
            "aws:usrname cannot be evaluated",
        ),
        (
            deny(Condition={"NumericEquals": {"aws:EpochTime": "soon"}}),
            "cannot compare aws:EpochTime with 'soon'",
        ),
        (deny(Condition={"StringEquals": {"aws:username": []}}), "needs a value"),
        (allow(Conditions={}), "Conditions"),
        (allow(NotAction="s3:*"), "either Action or NotAction"),
    ],
)
def test_what_cannot_be_evaluated_is_refused_when_it_is_given(cluster, statement, reason):
    with pytest.raises(ValueError, match=reason):
        cluster.credentials(policy(statement))
    text = json.dumps(policy(statement | {"Principal": {"AWS": "1" * 12}}))
    for operation, parameters in (
        ("PutResourcePolicy", {"ResourceArn": ARN + "docs", "Policy": text}),
        ("CreateTable", {**DOCS, "TableName": "new", "ResourcePolicy": text}),
    ):
        assert Caller(cluster).code(operation, parameters) == "ValidationException"


def test_what_only_aws_knows_must_be_in_the_context(cluster):
    inside = policy(allow(), deny(Condition={"StringNotEquals": {"aws:SourceVpce": "vpce-1"}}))
    with pytest.raises(ValueError, match="statement 2: only AWS knows the value of aws:SourceVpce"):
        cluster.credentials(inside)
    for value, code in (("vpce-1", ""), ("vpce-2", DENIED), (None, DENIED)):
        assert (
            caller_with(cluster, *inside["Statement"], context={"aws:SourceVpce": value}).code("Scan", T)
            == code
        )
    for name in ("aws:PrincipalAccount", "dynamodb:LeadingKeys"):
        with pytest.raises(ValueError, match="comes from each request"):
            cluster.credentials(policy(), context={name: "a"})
    cluster.credentials(policy({**allow(Condition={"StringEquals": {"s3:prefix": "a"}}), "Action": "s3:*"}))


def test_without_auth_a_key_without_a_policy_is_not_judged_by_that_of_a_table(cluster):
    """Programs that deploy their tables with such policies pass as they did."""
    closed = deny(Principal="*", Condition={"StringNotEquals": {"aws:SourceVpce": "vpce-1"}})
    cluster.request("PutResourcePolicy", {"ResourceArn": ARN + "docs", "Policy": json.dumps(policy(closed))})
    assert caller_with(cluster, allow()).code("Scan", T) == DENIED
    assert caller_with(cluster, allow(), context={"aws:SourceVpce": "vpce-1"}).code("Scan", T) == ""
    assert Caller(cluster).code("Scan", T) == ""


def test_a_transaction_returns_no_attribute_that_a_policy_hides(cluster):
    shown = {"dynamodb:Select": "SPECIFIC_ATTRIBUTES", "dynamodb:ReturnValues": "NONE"}
    caller = caller_with(
        cluster, allow(Condition=only("Attributes", "pk", "sk", "kind") | {"StringEqualsIfExists": shown})
    )
    for projection, code in (({"ProjectionExpression": "pk"}, ""), ({"AttributesToGet": ["pk"]}, DENIED)):
        assert caller.code("TransactGetItems", {"TransactItems": [{"Get": get("bob") | projection}]}) == code
    check = {"Statement": f"EXISTS(SELECT pk FROM docs {WHERE} AND kind = 'x')", "Parameters": [BOB]}
    insert = {"Statement": "INSERT INTO docs VALUE {'pk': 'cay', 'sk': '1'}"}
    for more, reason in (({}, "ConditionalCheckFailed"), (OLD, "AccessDenied")):
        answer = caller.ask("ExecuteTransaction", {"TransactStatements": [check | more, insert]})
        assert answer["CancellationReasons"][0]["Code"] == reason


@pytest.mark.slow
@pytest.mark.parametrize("piece", [" ", "${", "${a,", "${a, '"])
def test_a_long_text_that_only_begins_a_variable_is_read(cluster, piece):
    """A pattern that backtracks would stop the server for hours."""
    condition = {"StringEquals": {"aws:username": "${" + piece * (20_000 // len(piece))}}
    text = json.dumps(policy(deny(Principal="*", Condition=condition)))
    assert Caller(cluster).code("PutResourcePolicy", {"ResourceArn": ARN + "docs", "Policy": text}) == ""
    assert caller_with(cluster, allow()).code("Scan", T) == ""


def test_a_member_that_a_policy_has_twice_is_refused(cluster, tmp_path):
    """JSON keeps only the last, so the first condition would be lost."""
    condition = {"StringEquals": {"aws:username": "a"}, "Second": {"dynamodb:Select": "COUNT"}}
    own, attached = (
        json.dumps(policy(allow(Condition=condition, **more))).replace("Second", "StringEquals")
        for more in ({}, {"Principal": "*"})
    )
    (tmp_path / "p.json").write_text(own)
    for given in (own, tmp_path / "p.json", [own]):
        with pytest.raises(ValueError, match="an object has StringEquals twice"):
            cluster.credentials(given)
    with pytest.raises(ValueError, match="an object has StringEquals twice"):
        read_principal({"policy": own}, "0" * 12)
    answer = Caller(cluster).ask("PutResourcePolicy", {"ResourceArn": ARN + "docs", "Policy": attached})
    assert "an object has StringEquals twice" in answer["message"]


def test_the_condition_keys_of_other_services_are_missing(cluster):
    def code(operator):
        guard = deny(Condition={operator: {"iam:PassedToService": "lambda.amazonaws.com"}}) | {"Action": "*"}
        return caller_with(cluster, allow(), guard).code("Scan", T)

    assert (code("StringEquals"), code("StringNotEquals")) == ("", DENIED)


def test_a_deeply_nested_member_is_no_failure_of_the_server(cluster):
    deep = "[" * 1_000 + "]" * 1_000
    keys = "dynamodb:LeadingKeys", "dynamodb:Attributes", "aws:TagKeys"
    caller = caller_with(cluster, allow(), *(deny(Condition={"StringEquals": {each: "x"}}) for each in keys))
    for operation, parameters in (
        ("GetItem", {**get("ann"), "AttributesToGet": ["DEEP"]}),
        ("GetItem", {**T, "Key": {"pk": {"L": "DEEP"}}}),
        ("UntagResource", {"ResourceArn": ARN + "docs", "TagKeys": ["DEEP"]}),
        ("ExecuteStatement", {**SELECT, "Parameters": ["DEEP"]}),
    ):
        assert caller.code(operation, json.dumps(parameters).replace('"DEEP"', deep))
    for document in (
        {**policy(), "Version": "DEEP"},
        policy(allow(Sid="DEEP")),
        {**policy(allow()), "Id": "DEEP"},
    ):
        text = json.dumps(document).replace('"DEEP"', deep)
        assert caller.code("PutResourcePolicy", {"ResourceArn": ARN + "docs", "Policy": text})
        with pytest.raises(ValueError, match="nested only 200 levels"):
            read_principal({"policy": text}, "0" * 12)


@pytest.mark.parametrize("member", [{"Action": "GetItem"}, {"Resource": "docs"}], ids=["action", "resource"])
def test_a_table_refuses_a_deny_that_could_never_match(cluster, member):
    text = json.dumps(policy(deny(Principal="*") | member))
    answer = Caller(cluster).ask("PutResourcePolicy", {"ResourceArn": ARN + "docs", "Policy": text})
    assert "Invalid policy document: statement 1" in answer["message"]
    assert len(stored_policy(text).statements) == 1
