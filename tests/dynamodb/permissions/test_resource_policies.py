"""Resource policies: kept and returned by every server, and enforced with `--auth`."""

import json
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest
from botocore.exceptions import ClientError

from dynamodb.facts import fact
from dynamodb.support import clients, server, statements
from dynamodb.support.calls import OWNER_ONLY, RNF, VE, P, call, code_and_text, item, refusal
from dynamodb.support.clients import create_table

PNF, DENIED = "PolicyNotFoundException", "AccessDeniedException"
NONE = "Resource-based policy not found for the provided ResourceArn: "
ONE, TWO = "1" * 12, "2" * 12
ROOT = {"AWS": f"arn:aws:iam::{TWO}:root"}
STREAM = {"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"}


def policy(
    *actions: str, effect: str = "Allow", resource: str = "*", principal: Any = None, **more: Any
) -> str:
    """Return a policy in its canonical form. By default it allows the second account, or denies to all."""
    statement = {
        "Effect": effect,
        "Principal": principal or (ROOT if effect == "Allow" else "*"),
        "Action": actions[0] if len(actions) == 1 else list(actions),
        "Resource": resource,
        **more,
    }
    return json.dumps({"Version": "2012-10-17", "Statement": [statement]}, separators=(",", ":"))


@pytest.fixture
def arns(client: Any, name: str) -> Iterator[list[str]]:
    """The ARNs of a table and of its stream."""
    created = create_table(client, name, StreamSpecification=STREAM)["TableDescription"]
    yield [created["TableArn"], created["LatestStreamArn"]]
    client.delete_table(TableName=name)


@fact("integrations.40", "integrations.41", "integrations.42", "integrations.45")
def test_policies_of_tables_and_streams_are_kept(client: Any, arns: list[str]) -> None:
    actions = [("GetItem", "PutItem"), ("GetRecords", "DescribeStream")]
    for arn, (first, second) in zip(arns, actions, strict=True):
        resource = {"ResourceArn": arn}
        assert call(client, "DeleteResourcePolicy", resource) == {}
        revisions = [
            call(client, "PutResourcePolicy", {**resource, "Policy": policy(f"dynamodb:{action}")})[
                "RevisionId"
            ]
            for action in (first, first, second)
        ]
        assert revisions[0] == revisions[1]
        assert int(revisions[1]) < int(revisions[2])
        expected = {"Policy": policy(f"dynamodb:{second}"), "RevisionId": revisions[2]}
        assert call(client, "GetResourcePolicy", resource) == expected
        assert call(client, "DeleteResourcePolicy", resource) == {"RevisionId": revisions[2]}
        assert code_and_text(refusal(client, "GetResourcePolicy", resource)) == (PNF, NONE + arn)


@fact("integrations.41")
def test_a_table_can_be_created_with_a_policy(client: Any, name: str) -> None:
    document = policy("dynamodb:*")
    arn = create_table(client, name, ResourcePolicy=document)["TableDescription"]["TableArn"]
    assert call(client, "GetResourcePolicy", {"ResourceArn": arn})["Policy"] == document
    client.delete_table(TableName=name)


@fact("integrations.43", "integrations.44")
def test_a_change_can_demand_a_revision(client: Any, name: str, arns: list[str]) -> None:
    def change(operation: str, expected: str) -> dict[str, Any]:
        more = {"Policy": policy("dynamodb:Scan")} if operation.startswith("Put") else {}
        return {"ResourceArn": arns[0], "ExpectedRevisionId": expected, **more}

    absent = f"Requested update for policy with revision id 1, but table {name} has no associated policy."
    for operation, reason in (("PutResourcePolicy", arns[0]), ("DeleteResourcePolicy", absent)):
        assert code_and_text(refusal(client, operation, change(operation, "1"))) == (PNF, NONE + reason)
    revision = call(client, "PutResourcePolicy", change("PutResourcePolicy", "NO_POLICY"))["RevisionId"]
    assert code_and_text(refusal(client, "PutResourcePolicy", change("PutResourcePolicy", "NO_POLICY"))) == (
        PNF,
        (
            f"{NONE}Requested policy update expecting none to be present for table {name},"
            f" but a policy exists with revision id {revision}."
        ),
    )
    assert code_and_text(refusal(client, "DeleteResourcePolicy", change("DeleteResourcePolicy", "1"))) == (
        PNF,
        (
            f"{NONE}Requested update for policy with revision id 1,"
            f" but the policy associated to target table {name} has revision id {revision}."
        ),
    )
    call(client, "DeleteResourcePolicy", change("DeleteResourcePolicy", revision))


@fact("integrations.46", "integrations.47")
def test_policies_that_cannot_be_kept_are_refused(client: Any, arns: list[str]) -> None:
    def put(document: str, arn: str = arns[0]) -> tuple[str, str]:
        return code_and_text(refusal(client, "PutResourcePolicy", {"ResourceArn": arn, "Policy": document}))

    valid = policy("dynamodb:*")
    missing = arns[0].rpartition("/")[0] + "/no.such"
    assert put(valid, missing) == (RNF, "Requested resource not found: Table: no.such not found")
    assert put(valid, f"{missing}/stream/2026-01-01T00:00:00.000")[0] == RNF
    assert put(valid, f"{arns[0]}/stream/2026-01-01T00:00:00.000")[0] == RNF
    assert put(valid, "table")[0] == VE
    for document in (
        "",
        "{}",
        "[]",
        '{"Statement":[1]}',
        policy(),
        policy("a", effect="Maybe"),
        valid + " " * 20_480,
    ):
        assert put(document)[0] == VE


@fact("integrations.70", "integrations.71")
def test_a_policy_is_kept_in_its_canonical_form(client: Any, arns: list[str]) -> None:
    def put(tree: dict[str, Any], indent: int | None = None) -> str:
        request = {"ResourceArn": arns[0], "Policy": json.dumps(tree, indent=indent)}
        return str(call(client, "PutResourcePolicy", request)["RevisionId"])

    written = {
        "Condition": {"Bool": {"aws:SecureTransport": ["true"]}},
        "Resource": ["*"],
        "Action": ["dynamodb:Scan", "dynamodb:Query"],
        "Principal": {"AWS": [TWO]},
        "Effect": "Allow",
        "Sid": "read",
    }
    canonical = {
        "Sid": "read",
        "Effect": "Allow",
        "Principal": ROOT,
        "Action": ["dynamodb:Scan", "dynamodb:Query"],
        "Resource": "*",
        "Condition": {"Bool": {"aws:SecureTransport": "true"}},
    }
    revision = put({"Statement": written}, indent=2)
    assert put({"Statement": [canonical]}) == revision
    shown = {"Version": "2008-10-17", "Statement": [canonical]}
    assert client.get_resource_policy(ResourceArn=arns[0])["Policy"] == json.dumps(
        shown, separators=(",", ":")
    )
    assert put(shown) != revision


def changed(**members: Any) -> str:
    """Return a valid policy with other members in its statement. None removes one."""
    statement = json.loads(policy("dynamodb:Scan"))["Statement"][0] | members
    return json.dumps({"Statement": {name: value for name, value in statement.items() if value is not None}})


@fact("integrations.72", "integrations.73", "integrations.74")
def test_a_rejected_policy_has_the_text_of_aws_and_changes_nothing(client: Any, arns: list[str]) -> None:
    resource, invalid = {"ResourceArn": arns[0]}, f"{P}Invalid policy document: "
    call(client, "PutResourcePolicy", {**resource, "Policy": changed().ljust(20_480)})
    before = call(client, "GetResourcePolicy", resource)
    twice = json.dumps({"Statement": [json.loads(changed(Sid="same"))["Statement"]] * 2})
    unbounded = (
        "Resource-based policy grants unbounded access in one or more elements."
        " Please revise the policy to ensure least-privilege form of access"
    )
    for document, text in [
        (changed().ljust(20_481), f"{P}Maximum policy size of 20480 bytes exceeded"),
        ("", f"{invalid}This policy contains invalid Json"),
        (changed()[:-1], f"{invalid}This policy contains invalid Json"),
        ('{"Statement": []}', f"{invalid}Could not parse the policy: Statement is empty!"),
        ('{"Statement": [{}]}', f"{invalid}Missing required field Effect"),
        (changed(Resource=None), f"{invalid}Missing required field Resource"),
        (f'{{"Statement": {{\n  "Principal": "{TWO}"}}}}', f"{invalid}Syntax error at position (2,16)"),
        (twice, f"{invalid}The Statement Ids in the policy are not unique"),
        (changed(Actions="dynamodb:Query"), f"{invalid}a statement cannot have Actions"),
        (changed(Principal={"AWS": "somebody"}), f"{P}Invalid principal in policy document."),
        (changed(Principal="*"), unbounded),
        (changed(Principal={"AWS": [TWO, "*"]}), unbounded),
    ]:
        error = refusal(client, "PutResourcePolicy", {**resource, "Policy": document})
        assert code_and_text(error) == (VE, text)
    assert call(client, "GetResourcePolicy", resource) == before


@pytest.mark.slow
@fact("integrations.75", "integrations.76")
@pytest.mark.parametrize("verb", ["Put", "Get", "Delete"])
def test_only_an_own_table_or_stream_has_a_policy(client: Any, name: str, arns: list[str], verb: str) -> None:
    def error(arn: str) -> tuple[str, str]:
        more = {"Policy": policy("dynamodb:*")} if verb == "Put" else {}
        return code_and_text(refusal(client, f"{verb}ResourcePolicy", {"ResourceArn": arn, **more}))

    table, label = arns[0], "2020-02-02T00:00:00.000"
    for arn, text in [
        (name, "ARNs must start with 'arn:': "),
        (
            f"{table}/index/idx",
            "Invalid resource arn provided, only table or stream is accepted. Provided resource arn: ",
        ),
        (f"{table}/backup/01700000000000-0a0b0c0d", "Provided Arn is not a DynamoDB resource arn: "),
        (table.replace("us-east-1", "eu-west-1"), "Invalid resource Arn: "),
        (table.replace(":aws:", ":aws-cn:"), "Invalid resource Arn: "),
    ]:
        assert error(arn) == (VE, P + text + arn)
    assert error(table.replace(table.split(":")[4], TWO)) == (VE, OWNER_ONLY)
    assert error(f"{table}/stream/{label}") == (
        RNF,
        f"Requested resource not found: Stream: {label} not found for Table: {name}",
    )


# --- with --auth


@pytest.fixture(scope="module")
def guarded(tmp_path_factory: pytest.TempPathFactory) -> Iterator[server.Server]:
    path: Path = tmp_path_factory.mktemp("auth") / "credentials"
    path.write_text(
        "".join(
            f"[{account}]\naws_access_key_id = {account}\naws_secret_access_key = test\n"
            for account in (ONE, TWO)
        )
    )
    with server.serving("--nodes", "1", "--auth", str(path)) as running:
        yield running


@pytest.fixture(scope="module")
def accounts(guarded: server.Server) -> tuple[Any, Any]:
    one, two = (clients.connect(guarded.url, account=account) for account in (ONE, TWO))
    return one, two


@pytest.fixture
def shared(accounts: tuple[Any, Any], name: str) -> Iterator[str]:
    """The ARN of a table of the first account, with an item."""
    one, _ = accounts
    yield create_table(one, name, sort_type="N", StreamSpecification=STREAM)["TableDescription"]["TableArn"]
    one.delete_resource_policy(ResourceArn=f"arn:aws:dynamodb:us-east-1:{ONE}:table/{name}")
    one.delete_table(TableName=name)


def result(work: Callable[[], Any]) -> str:
    """Return the code of the error of a call, "" if it succeeds."""
    try:
        work()
    except ClientError as error:
        return code_and_text(error)[0]
    return ""


@fact("integrations.48")
@pytest.mark.parametrize(
    ("document", "get", "put"),
    [
        (policy("dynamodb:GetItem"), "", DENIED),
        (policy("dynamodb:*", principal=ROOT), "", ""),
        (policy("DynamoDB:G?tItem", principal={"AWS": [TWO]}), "", DENIED),
        (policy("dynamodb:*Item", principal={"AWS": f"arn:aws:iam::{TWO}:user/somebody"}), DENIED, DENIED),
        (policy("dynamodb:*Item", resource="arn:aws:dynamodb:*:table/other"), DENIED, DENIED),
        (policy("dynamodb:*Item", resource=f"arn:aws:dynamodb:us-east-1:{ONE}:table/*"), "", ""),
        (policy("dynamodb:*", Condition={"Bool": {"aws:SecureTransport": "true"}}), "", ""),
        (policy("dynamodb:*", Condition={"StringEquals": {"dynamodb:LeadingKeys": "b"}}), DENIED, DENIED),
        (policy("dynamodb:*", Condition={"StringEquals": {"aws:PrincipalOrgID": "o-1"}}), DENIED, DENIED),
    ],
)
def test_a_policy_allows_another_account_some_operations(
    accounts: tuple[Any, Any], shared: str, document: str, get: str, put: str
) -> None:
    one, two = accounts
    asked = {"TableName": shared}
    assert result(lambda: two.get_item(**asked, Key=item(1))) == DENIED
    one.put_resource_policy(ResourceArn=shared, Policy=document)
    assert result(lambda: two.get_item(**asked, Key=item(1))) == get
    assert result(lambda: two.put_item(**asked, Item=item(1))) == put
    assert result(lambda: two.delete_resource_policy(ResourceArn=shared)) == VE
    assert result(lambda: one.put_item(**asked, Item=item(1))) == ""


@pytest.mark.slow
@fact("integrations.49")
def test_a_transaction_needs_the_actions_of_its_elements(accounts: tuple[Any, Any], shared: str) -> None:
    one, two = accounts
    key = {"TableName": shared, "Key": item(1)}
    elements: dict[str, dict[str, Any]] = {
        "PutItem": {"Put": {"TableName": shared, "Item": item(1)}},
        "UpdateItem": {"Update": {**key, "UpdateExpression": "REMOVE x"}},
        "DeleteItem": {"Delete": key},
        "ConditionCheckItem": {
            "ConditionCheck": {**key, "ConditionExpression": "attribute_not_exists(x)"},
        },
        "GetItem": {"Get": key},
    }

    def transact(client: Any, action: str) -> str:
        operation = "TransactGetItems" if action == "GetItem" else "TransactWriteItems"
        return result(lambda: call(client, operation, {"TransactItems": [elements[action]]}))

    for allowed in elements:
        one.put_resource_policy(ResourceArn=shared, Policy=policy(f"dynamodb:{allowed}"))
        assert [action for action in elements if transact(two, action) == ""] == [allowed]
    one.put_resource_policy(ResourceArn=shared, Policy=policy("dynamodb:Transact*"))
    assert {transact(two, action) for action in elements} == {DENIED}
    one.put_resource_policy(ResourceArn=shared, Policy=policy("dynamodb:PutItem", effect="Deny"))
    both = [elements["PutItem"], {"Delete": {**key, "Key": item(2)}}]
    code, text = code_and_text(refusal(one, "TransactWriteItems", {"TransactItems": both}))
    assert (code, "perform: dynamodb:PutItem on" in text) == (DENIED, True)
    assert transact(one, "DeleteItem") == ""


@pytest.mark.slow
@fact("integrations.56")
def test_policies_have_actions_for_partiql(accounts: tuple[Any, Any], shared: str) -> None:
    one, _ = accounts
    table, key = shared.rpartition("/")[2], "WHERE pk = 'a' AND sk = 1"
    texts = {
        "PartiQLInsert": "INSERT INTO TABLE VALUE {'pk': 'a', 'sk': 1}",
        "PartiQLUpdate": f"UPDATE TABLE SET x = 1 {key}",
        "PartiQLSelect": f"SELECT * FROM TABLE {key}",
        "PartiQLDelete": f"DELETE FROM TABLE {key}",
    }

    def is_denied(operation: str, request: dict[str, Any]) -> bool:
        return result(lambda: call(one, operation, request)) == DENIED

    for denied in texts:
        one.put_resource_policy(ResourceArn=shared, Policy=policy(f"dynamodb:{denied}", effect="Deny"))
        for action, text in texts.items():
            statement = statements.request(text, table)
            assert is_denied("ExecuteStatement", statement) == (action == denied)
            batch = call(one, "BatchExecuteStatement", {"Statements": [{"Statement": "x"}, statement]})
            codes = [each.get("Error", {}).get("Code") for each in batch["Responses"]]
            assert (codes[1] == "AccessDenied") == (action == denied)
    exists = statements.request(f"EXISTS(SELECT * FROM TABLE {key} AND x = 1)", table)
    one.put_resource_policy(ResourceArn=shared, Policy=policy("dynamodb:PartiQLSelect", effect="Deny"))
    cancelled = refusal(one, "ExecuteTransaction", {"TransactStatements": [exists]}).response
    assert [each["Code"] for each in cancelled["CancellationReasons"]] == ["AccessDenied"]


@fact("integrations.48")
def test_a_policy_can_deny_operations_to_the_owner(accounts: tuple[Any, Any], shared: str) -> None:
    one, _ = accounts
    one.put_resource_policy(ResourceArn=shared, Policy=policy("dynamodb:*", effect="Deny"))
    code, text = code_and_text(refusal(one, "PutItem", {"TableName": shared, "Item": item(1)}))
    assert (code, text) == (
        DENIED,
        (
            f"User: arn:aws:iam::{ONE}:root is not authorized to perform: dynamodb:PutItem on resource: {shared}"
            " with an explicit deny in a resource-based policy"
        ),
    )
    assert one.get_resource_policy(ResourceArn=shared)["Policy"]
    one.delete_resource_policy(ResourceArn=shared)
    one.put_item(TableName=shared, Item=item(1))


@fact("integrations.48")
def test_a_stream_has_a_policy_of_its_own(
    guarded: server.Server, accounts: tuple[Any, Any], shared: str
) -> None:
    one, _ = accounts
    other = clients.connect(guarded.url, service="dynamodbstreams", account=TWO)
    stream = one.describe_table(TableName=shared)["Table"]["LatestStreamArn"]
    one.put_resource_policy(ResourceArn=shared, Policy=policy("dynamodb:*"))
    assert result(lambda: other.describe_stream(StreamArn=stream)) == DENIED
    one.put_resource_policy(ResourceArn=stream, Policy=policy("dynamodb:DescribeStream"))
    assert result(lambda: other.describe_stream(StreamArn=stream)) == ""


@pytest.mark.slow
@fact("integrations.76", "access.79")
def test_without_a_grant_some_operations_are_only_for_the_owner(
    accounts: tuple[Any, Any], shared: str
) -> None:
    restore = {"SourceTableArn": shared, "TargetTableName": "copy", "UseLatestRestorableTime": True}
    for operation, request in [
        ("GetResourcePolicy", {"ResourceArn": shared}),
        ("RestoreTableToPointInTime", restore),
    ]:
        assert code_and_text(refusal(accounts[1], operation, request)) == (VE, OWNER_ONLY)
