"""What requests need, the values of their condition keys, and how policies decide: without a server."""

import pytest

from dynamodb.facts import fact
from permissions.requests import ACCOUNT, ARN, allow, deny, get, key, policy, put, query
from trinamo.model.requests.operations import SERVICES
from trinamo.permissions.decisions import Case
from trinamo.permissions.errors import Undecided
from trinamo.permissions.needs import ApiCall, needs_of
from trinamo.permissions.policies import read_policy
from trinamo.permissions.principals import read_principal, root_of
from trinamo.permissions.request_values import RequestValues, Resource

T = {"TableName": "docs"}
DOCS, STREAM, BACKUP = ARN + "docs", ARN + "docs/stream/2026", ARN + "docs/backup/1"
BULK = ARN.replace("table/", "bulk-operation/1")
ON_ITEMS = ("Scan", "Query", "GetItem", "PutItem", "UpdateItem", "DeleteItem", "BatchWriteItem")
NOW = 1_800_000_000  # 2027-01-15


def call(operation, parameters):
    return ApiCall(operation, parameters, ACCOUNT, "us-east-1")


def needs(operation, parameters):
    found = needs_of(call(operation, parameters))
    resources = ("any" if each.resource == "*" else each.resource.removeprefix(ARN) for each in found)
    return [f"{each.action.removeprefix('dynamodb:')} {next(resources)}" for each in found]


def statement(text, *parameters):
    return {"Statement": text, **({"Parameters": list(parameters)} if parameters else {})}


@fact("access.1", "access.2", "access.3", "access.7", "access.8", "access.10", "access.11")
@pytest.mark.parametrize(
    ("operations", "parameters", "resource"),
    [
        ("GetItem Query DescribeTable UpdateTimeToLive CreateBackup StartBulkPutItems", T, "docs"),
        ("GetItem DeleteTable", {"TableName": DOCS, "IndexName": "ignored"}, "docs"),
        ("EnableKinesisStreamingDestination", {**T, "StreamArn": "arn:aws:kinesis:::stream/s"}, "docs"),
        ("Query Scan SearchVectors UpdateContributorInsights", {**T, "IndexName": "i"}, "docs/index/i"),
        ("DescribeStream GetShardIterator", {"StreamArn": STREAM}, "docs/stream/2026"),
        ("GetRecords", {"ShardIterator": f"{STREAM}|1|abc"}, "docs/stream/2026"),
        ("DescribeBackup DeleteBackup", {"BackupArn": BACKUP}, "docs/backup/1"),
        ("DescribeExport", {"ExportArn": DOCS + "/export/1"}, "docs/export/1"),
        ("DescribeImport", {"ImportArn": DOCS + "/import/1"}, "docs/import/1"),
        ("ExportTableToPointInTime ListExports", {"TableArn": DOCS}, "docs"),
        ("ImportTable", {"TableCreationParameters": T}, "docs"),
        ("TagResource GetResourcePolicy", {"ResourceArn": DOCS}, "docs"),
        ("ListTagsOfResource PutResourcePolicy", {"ResourceArn": STREAM}, "docs/stream/2026"),
        ("DescribeBackup DeleteBackup", {"BackupArn": BACKUP.replace("us-east", "eu-west")}, "docs/backup/1"),
        ("DescribeBulkOperation CancelBulkOperation", {"BulkOperationArn": BULK}, BULK),
        ("ListTables", T, "*"),
        ("ListStreams", T, "docs/stream/*"),
        ("ListStreams", {}, "*/stream/*"),
        ("ListBackups", T, "docs/backup/*"),
        ("ListBackups", {}, "*/backup/*"),
        ("ListGlobalTables ListContributorInsights", T, "any"),
        ("DescribeLimits ListImports", {}, "any"),
        ("DescribeGlobalTable", {"GlobalTableName": "g"}, f"arn:aws:dynamodb::{ACCOUNT}:global-table/g"),
    ],
)
def test_an_operation_needs_its_action_on_its_resource(operations, parameters, resource):
    for operation in operations.split():
        assert needs(operation, parameters) == [f"{operation} {resource}"]


def test_no_operation_has_a_resource_that_is_left_to_chance():
    """A new operation either names its resource in a way that is known, or is refused to callers with a policy."""
    without = {each for each in SERVICES if Undecided not in map(type, needs_of(call(each, {})))}
    assert needs("DescribeEndpoints", {}) == []
    assert {each for each in without if not each.startswith("List")} == {
        "DescribeLimits",
        "DescribeEndpoints",
    }


@fact("access.4", "access.5", "access.6")
def test_requests_with_parts_need_the_actions_of_these():
    assert needs("BatchGetItem", {"RequestItems": {"a": {}, DOCS: {}}}) == [
        "BatchGetItem a",
        "BatchGetItem docs",
    ]
    assert needs("BatchWriteItem", {"RequestItems": {"a": []}}) == ["BatchWriteItem a"]
    elements = [{"Put": T}, {"Update": T, "Delete": {"TableName": "a"}}, {"ConditionCheck": T, "Put": None}]
    expected = ["PutItem docs", "DeleteItem a", "UpdateItem docs", "ConditionCheckItem docs"]
    assert needs("TransactWriteItems", {"TransactItems": elements}) == expected
    assert needs("TransactGetItems", {"TransactItems": [{"Get": T}]}) == ["GetItem docs"]
    texts = {
        'SELECT * FROM "docs"."i"': "PartiQLSelect docs/index/i",
        "INSERT INTO docs VALUE {'pk': 'a'}": "PartiQLInsert docs",
        "UPDATE docs SET a = 1 WHERE pk = 'a'": "PartiQLUpdate docs",
        "DELETE FROM docs WHERE pk = 'a'": "PartiQLDelete docs",
        "EXISTS(SELECT * FROM docs WHERE pk = 'a')": "PartiQLSelect docs",
    }
    for operation, name in (
        ("BatchExecuteStatement", "Statements"),
        ("ExecuteTransaction", "TransactStatements"),
    ):
        assert needs(operation, {name: [statement(text) for text in texts]}) == list(texts.values())


@fact("access.9", "access.12", "access.13", "access.14")
def test_some_operations_need_further_actions():
    filling = [f"{action} new" for action in ON_ITEMS]
    restored = needs("RestoreTableFromBackup", {"BackupArn": BACKUP, "TargetTableName": "new"})
    assert restored == ["RestoreTableFromBackup docs/backup/1", "RestoreTableFromBackup new", *filling]
    restored = needs("RestoreTableToPointInTime", {"SourceTableName": "docs", "TargetTableName": "new"})
    assert restored == ["RestoreTableToPointInTime docs", *filling]
    created = needs("CreateTable", {**T, "ResourcePolicy": "{}", "Tags": [{"Key": "a"}]})
    assert created == ["CreateTable docs", "PutResourcePolicy docs", "TagResource docs"]
    assert needs("CreateTable", {**T, "Tags": []}) == ["CreateTable docs", "TagResource docs"]
    for name, kind, actions in (
        ("ReplicaUpdates", "Create", ["CreateTable", "CreateTableReplica", *ON_ITEMS]),
        ("ReplicaUpdates", "Delete", ["DeleteTable", "DeleteTableReplica"]),
        ("ReplicaUpdates", "Disassociate", ["DisassociateTableReplica"]),
        ("GlobalTableWitnessUpdates", "Create", ["CreateGlobalTableWitness"]),
        ("GlobalTableWitnessUpdates", "Delete", ["DeleteGlobalTableWitness"]),
    ):
        there = DOCS.replace("us-east-1", "eu-west-1")
        found = needs("UpdateTable", {**T, name: [{kind: {"RegionName": "eu-west-1"}}]})
        assert found == ["UpdateTable docs", *(f"{action} {there}" for action in actions)]


# --- condition keys


def values(name, operation, parameters, partition_key=("pk",)):
    asked = call(operation, parameters)
    resource = Resource(partition_key=partition_key)
    found = RequestValues(asked, needs_of(asked)[0], root_of(ACCOUNT), resource, NOW)
    return " ".join(found((name if ":" in name else f"dynamodb:{name}").lower()))


WHERE = "WHERE pk = 'a' AND sk = '1'"
KEYS = "LeadingKeys Attributes Select ReturnValues ReturnConsumedCapacity EnclosingOperation FullTableScan"


@fact("access.20", "access.33")
@pytest.mark.parametrize(
    ("operation", "parameters", "present"),
    [
        ("GetItem", get("a"), "xxx.x.."),
        ("TransactGetItems", {"TransactItems": [{"Get": get("a")}]}, "xxx.xx."),
        ("BatchGetItem", {"RequestItems": {"docs": {"Keys": [key("a")]}}}, "xxx.x.."),
        ("Query", query("a"), "xxx.x.."),
        ("Scan", {**T, "ProjectionExpression": "a"}, ".xx.x.."),
        ("PutItem", put("a"), "xx.xx.."),
        ("UpdateItem", get("a"), "xx.xx.."),
        ("BatchWriteItem", {"RequestItems": {"docs": [{"DeleteRequest": get("a")}]}}, "xx..x.."),
        ("TransactWriteItems", {"TransactItems": [{"ConditionCheck": get("a")}]}, "xx.xxx."),
        ("ExecuteStatement", statement(f"SELECT * FROM docs {WHERE}"), "xxx...x"),
        ("ExecuteStatement", statement("INSERT INTO docs VALUE {'pk': 'a'}"), "xx....."),
        ("ExecuteTransaction", {"TransactStatements": [statement(f"DELETE FROM docs {WHERE}")]}, "xx.x.x."),
        ("DescribeTable", get("a"), "......."),
    ],
)
def test_an_action_has_its_condition_keys(operation, parameters, present):
    assert "".join("x" if values(name, operation, parameters) else "." for name in KEYS.split()) == present
    assert values("EnclosingOperation", operation, parameters) in ("", operation)


@fact("access.21", "access.22", "access.26")
def test_partition_keys_have_one_text_however_they_are_written():
    assert values("FirstPartitionKeyValues", "GetItem", get("a")) == "a"
    assert values("SecondPartitionKeyValues", "GetItem", get("a")) == ""
    for given, text in (
        ({"N": "01.50e1"}, "15"),
        ({"B": "QQ=="}, "QQ=="),
        ({"S": "a", "N": None, "X": 1}, "a"),
    ):
        assert values("LeadingKeys", "GetItem", {**T, "Key": {"pk": given}}) == text
    several = {
        **T,
        "KeyConditionExpression": "(:b = #b) AND a = :a and sk = :b",
        "ExpressionAttributeNames": {"#b": "b"},
        "ExpressionAttributeValues": {":a": {"S": "one"}, ":b": {"S": "two"}},
    }
    names = "LeadingKeys", "SecondPartitionKeyValues", "ThirdPartitionKeyValues", "FourthPartitionKeyValues"
    assert [values(name, "Query", several, ("a", "b")) for name in names] == ["one", "two", "", ""]


@fact("access.34")
@pytest.mark.parametrize(
    ("where", "keys"),
    [
        ("WHERE pk = 'a'", "a"),
        ("WHERE sk > '1' AND 'a' = \"pk\"", "a"),
        ("WHERE pk IN ['a', 'b'] OR (pk = 'c' AND x = 1)", "a b c"),
        ("", ""),
        ("WHERE pk = 'a' OR x = 1", ""),
        ("WHERE NOT pk = 'a'", ""),
        ("WHERE pk >= 'a'", ""),
        ("WHERE x.pk = 'a'", ""),
        ("WHERE pk IN ['a', sk]", ""),
    ],
)
def test_a_select_has_keys_or_is_a_scan(where, keys):
    select = statement(f"SELECT * FROM docs {where}")
    assert values("LeadingKeys", "ExecuteStatement", select) == keys
    assert values("FullTableScan", "ExecuteStatement", select) == ("false" if keys else "true")


@fact("access.27")
@pytest.mark.parametrize(
    ("operation", "parameters", "names"),
    [
        ("GetItem", {**get("a"), "ProjectionExpression": "a, #n.city[1].#n"}, "pk sk a dotted.name"),
        ("GetItem", {**get("a"), "AttributesToGet": ["a"]}, "pk sk a"),
        (
            "PutItem",
            {**put("a", b="1"), "ConditionExpression": "size(c) > d.e", "Expected": {"f": {}}},
            "pk sk b c d f",
        ),
        (
            "UpdateItem",
            {**get("a"), "UpdateExpression": "SET a = if_not_exists(b, c) + d REMOVE e"},
            "pk sk a b c d e",
        ),
        ("UpdateItem", {**get("a"), "AttributeUpdates": {"a": {}}}, "pk sk a"),
        ("Query", query("a", FilterExpression="NOT (a IN (b) OR contains(c, :v))"), "pk a b c"),
        ("Query", {**T, "KeyConditions": {"pk": {}}, "QueryFilter": {"a": {}}}, "pk a"),
        ("Scan", {**T, "ScanFilter": {"a": {}}}, "a"),
        ("BatchWriteItem", {"RequestItems": {"docs": [{"PutRequest": put("a", b="1")}]}}, "pk sk b"),
        (
            "ExecuteStatement",
            statement("SELECT a.b FROM docs WHERE pk = 'a' AND c[0].d = 1 ORDER BY sk"),
            "pk c a sk",
        ),
        ("ExecuteStatement", statement(f"UPDATE docs SET a.b = c REMOVE d {WHERE}"), "a c d pk sk"),
        (
            "ExecuteStatement",
            statement("INSERT INTO docs VALUE {'pk': ?, 'a': {'b': 1}}", {"S": "a"}),
            "pk a",
        ),
    ],
)
def test_attributes_are_all_that_a_request_names(operation, parameters, names):
    assert (
        values("Attributes", operation, {**parameters, "ExpressionAttributeNames": {"#n": "dotted.name"}})
        == names
    )


@fact("access.30", "access.31", "access.32", "access.36")
def test_other_keys_have_the_settings_of_a_request_or_their_defaults():
    on_failure = {**get("a"), "ReturnValuesOnConditionCheckFailure": "ALL_OLD"}
    tagged = {**T, "ResourceArn": DOCS, "Tags": [{"Key": "Team", "Value": "a"}], "TagKeys": ["old"]}
    for name, operation, parameters, value in (
        ("Select", "GetItem", {**get("a"), "Select": "COUNT"}, "ALL_ATTRIBUTES"),
        ("Select", "GetItem", {**get("a"), "AttributesToGet": ["a"]}, "SPECIFIC_ATTRIBUTES"),
        ("Select", "Scan", {**T, "ProjectionExpression": "a"}, "SPECIFIC_ATTRIBUTES"),
        ("Select", "Scan", {**T, "Select": "COUNT"}, "COUNT"),
        ("Select", "Scan", {**T, "IndexName": "i"}, "ALL_PROJECTED_ATTRIBUTES"),
        ("Select", "ExecuteStatement", statement("SELECT a FROM docs"), "SPECIFIC_ATTRIBUTES"),
        ("ReturnValues", "PutItem", put("a"), "NONE"),
        ("ReturnValues", "UpdateItem", {**on_failure, "ReturnValues": "UPDATED_NEW"}, "UPDATED_NEW ALL_OLD"),
        ("ReturnValues", "TransactWriteItems", {"TransactItems": [{"Delete": on_failure}]}, "ALL_OLD"),
        (
            "ReturnValues",
            "ExecuteStatement",
            statement(f"UPDATE docs SET a = 1 {WHERE} RETURNING MODIFIED OLD *"),
            "UPDATED_OLD",
        ),
        ("ReturnConsumedCapacity", "Scan", T, "NONE"),
        ("ReturnConsumedCapacity", "Scan", {**T, "ReturnConsumedCapacity": "INDEXES"}, "INDEXES"),
        ("aws:RequestTag/team", "CreateTable", tagged, "a"),
        ("aws:RequestTag/team", "UpdateTable", tagged, ""),
        ("aws:TagKeys", "TagResource", tagged, "Team"),
        ("aws:TagKeys", "UntagResource", tagged, "old"),
    ):
        assert values(name, operation, parameters) == value, (name, operation)


# --- decisions


def is_allowed(document, attached=None, **principal):
    asked = call("GetItem", get("ann"))
    stored = None if attached is None else read_policy(policy(attached), of_resource=True)
    caller = read_principal({"policy": document, **principal}, ACCOUNT)
    return Case(asked, needs_of(asked)[0], caller, Resource(stored, ["pk"]), NOW).decide().error is None


@fact("access.40", "access.45", "access.46")
@pytest.mark.parametrize(
    ("statements", "allowed"),
    [
        ([], False),
        ([allow("PutItem")], False),
        ([allow("g?tITEM", DOCS)], True),
        ([allow("Get*", "arn:aws:dynamodb:*:table/d*")], True),
        ([allow("*", ARN + "Docs")], False),
        ([allow("*", ARN + "[d]ocs")], False),
        ([allow("*", DOCS + "/*")], False),
        ([allow(), deny("GetItem"), allow()], False),
        ([allow(), deny("GetItem", ARN + "other")], True),
        ([{"Effect": "Allow", "NotAction": "s3:*", "NotResource": ARN + "other"}], True),
        ([{"Effect": "Allow", "NotAction": "dynamodb:Get*", "Resource": "*"}], False),
        ([allow(), {"Effect": "Deny", "Action": "*", "NotResource": ARN + "other"}], False),
        ([allow(Condition={"StringEquals": {"DYNAMODB:leadingkeys": "ann"}})], True),
        ([allow(Condition={"StringEquals": {"dynamodb:LeadingKeys": "Ann"}})], False),
    ],
)
def test_statements_allow_and_deny(statements, allowed):
    assert is_allowed(policy(*statements)) == allowed


TAG, NONE = "aws:PrincipalTag/t", None


@pytest.mark.slow
@fact("access.47", "access.48", "access.49", "access.50")
@pytest.mark.parametrize(
    ("operator", "wanted", "meeting", "failing"),
    [
        ("StringEquals", ["a", "b*"], ["a", "b*"], ["A", "bc", NONE, ["a", "c"]]),
        ("StringNotEquals", ["a", "b"], ["c", NONE], ["a", "b"]),
        ("StringEqualsIgnoreCase", "aB", ["Ab"], ["a"]),
        ("StringNotEqualsIgnoreCase", "aB", ["a"], ["Ab"]),
        ("StringLike", "a?c*", ["abc", "a\nc\nd"], ["ac", "xabc"]),
        ("StringNotLike", "a*", ["b", NONE], ["ab"]),
        ("StringEqualsIfExists", "a", ["a", NONE], ["b"]),
        ("NumericEquals", 1, ["1.0"], ["2", "x", "NaN"]),
        ("NumericNotEquals", 1, ["2"], ["1"]),
        ("NumericLessThan", "10", ["9"], ["10"]),
        ("NumericLessThanEquals", 10, ["10"], ["11"]),
        ("NumericGreaterThan", 9, ["10"], ["9"]),
        ("NumericGreaterThanEquals", 9, ["9"], ["8"]),
        ("DateEquals", "1970-01-01T01:00:01+01:00", ["1"], ["2"]),
        ("DateLessThan", "2027-01-01", ["2026-12-31T23:59:59Z"], ["2027-01-01T00:00:00Z"]),
        ("Bool", True, ["true", True], ["false", NONE]),
        ("BinaryEquals", "QQ==", ["QQ=="], ["Qg=="]),
        ("IpAddress", "10.0.0.0/8", ["10.1.2.3"], ["11.0.0.1", "::1"]),
        ("NotIpAddress", "10.0.0.0/8", ["11.0.0.1"], ["10.1.2.3"]),
        ("ArnLike", "arn:aws:iam::*:role/a*", ["arn:aws:iam::1:role/ab"], ["arn:aws:iam::1:2:role/ab"]),
        ("ArnNotEquals", "arn:aws:iam::1:root", ["arn:aws:iam::2:root"], ["arn:aws:iam::1:root"]),
        ("Null", "true", [NONE], ["a"]),
        ("Null", False, ["a"], [NONE]),
        ("ForAllValues:StringLike", ["a*", "b"], [["ab", "b"], NONE], [["a", "c"]]),
        ("ForAllValues:StringNotEquals", ["a", "b"], [["c", "d"], NONE], [["c", "a"]]),
        ("ForAnyValue:StringEquals", "a", [["b", "a"]], [["b"], NONE]),
        ("ForAnyValue:StringNotEquals", "a", [["b", "a"]], [["a"], NONE]),
    ],
)
def test_operators_compare(operator, wanted, meeting, failing):
    document = policy(allow(Condition={operator: {TAG: wanted}}))
    assert [each for each in (*meeting, *failing) if is_allowed(document, context={TAG: each})] == meeting


@fact("access.47")
def test_all_conditions_must_hold_and_a_deny_needs_only_one_of_several_values():
    true = {"Bool": {"aws:SecureTransport": True}, "DateGreaterThan": {"aws:CurrentTime": "2027-01-01"}}
    assert is_allowed(policy(allow(Condition=true)))
    assert not is_allowed(policy(allow(Condition=true | {"NumericLessThan": {"aws:EpochTime": NOW}})))
    where = {"aws:RequestedRegion": "us-east-1", "aws:ResourceAccount": ACCOUNT, "aws:PrincipalType": "User"}
    assert [
        is_allowed(policy(allow(Condition={"StringEquals": where})), principal=each)
        for each in ("user/a", "a")
    ] == [True, False]
    assert not is_allowed(
        policy(allow(), deny(Condition={"StringEquals": {TAG: "b"}})), context={TAG: ["a", "b"]}
    )


@fact("access.51", "access.52")
def test_variables_stand_for_values_and_never_for_wildcards():
    def owns(text, context=None, version="2012-10-17", **more):
        statements = [allow(Condition={"StringLike": {"dynamodb:LeadingKeys": text}})]
        return is_allowed({"Version": version, "Statement": statements}, context=context or {}, **more)

    for name in ("www.amazon.com:user_id", "cognito-identity.amazonaws.com:sub", "aws:userid", TAG):
        assert owns(f"${{{name}}}", {name.upper(): "ann"})
    assert owns("${aws:username}", principal="user/ann")
    assert not owns("${aws:username}", version="2008-10-17", principal="user/ann")
    assert [owns(f"${{{TAG}}}*", {TAG: each}) for each in ("a", "*", "?", "[a]", NONE)] == [
        True,
        *[False] * 4,
    ]
    assert owns(f"${{{TAG}, 'ann'}}")
    assert not owns("${*}")
    escaped = policy(allow(Condition={"StringLike": {TAG: "${*}${?}${$}"}}))
    assert is_allowed(escaped, context={TAG: "*?$"})
    in_resource = policy(allow("*", f"{ARN}${{{TAG}}}"))
    assert [is_allowed(in_resource, context={TAG: each}) for each in ("docs", "*", NONE)] == [
        True,
        False,
        False,
    ]


@fact("access.41", "access.42", "access.45", "access.71")
def test_the_policies_of_caller_resource_and_boundary_act_together():
    role, other = ({"AWS": f"arn:aws:iam::{ACCOUNT}:role/{name}"} for name in ("test", "other"))
    nothing, everything = policy(), policy(allow())
    assert is_allowed(nothing, allow(Principal=role))
    assert not is_allowed(nothing, allow(Principal=other))
    assert not is_allowed(nothing, allow(resource=ARN + "other", Principal=role))
    assert not is_allowed(nothing, allow(Principal={"AWS": ACCOUNT}))
    assert not is_allowed(everything, deny(Principal={"AWS": ACCOUNT}))
    assert [is_allowed(everything, deny(NotPrincipal=each)) for each in (role, other)] == [True, False]
    assert is_allowed(everything, boundary=policy(allow("GetItem")))
    assert not is_allowed(everything, boundary=policy(allow("PutItem")))
    assert not is_allowed(nothing, boundary=everything)
    assert not is_allowed(everything, boundary=policy(allow(), deny("GetItem")))
