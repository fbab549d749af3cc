"""TagResource, UntagResource and ListTagsOfResource."""

import json
from collections.abc import Iterator
from typing import Any

import pytest

from dynamodb.facts import fact
from dynamodb.support.calls import RNF, VE, P, call, code_and_text, refusal
from dynamodb.support.clients import create_table
from dynamodb.support.raw import send, target

MISSING = "arn:aws:dynamodb:us-east-1:000000000000:table/no.such"
TAG = [{"Key": "k", "Value": "v"}]
STREAM = {"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"}
TOO_MANY = "Number of Tags exceed the current limit for the provided ResourceArn"


def tag_list(tags: dict[str, str]) -> list[dict[str, str]]:
    return [{"Key": key, "Value": value} for key, value in tags.items()]


def listed(client: Any, arn: str, **more: str) -> dict[str, str]:
    answer = call(client, "ListTagsOfResource", {"ResourceArn": arn, **more})
    assert list(answer) == ["Tags"]
    return {tag["Key"]: tag["Value"] for tag in answer["Tags"]}


@pytest.fixture
def arn(client: Any, name: str) -> Iterator[str]:
    """The ARN of a table with one tag and a stream."""
    created = create_table(client, name, Tags=tag_list({"born": "with"}), StreamSpecification=STREAM)
    yield created["TableDescription"]["TableArn"]
    client.delete_table(TableName=name)


@fact("protocol.152")
def test_changes_of_tags_are_answered_with_an_empty_body(url: str, arn: str) -> None:
    for operation, changed in (("TagResource", {"Tags": TAG}), ("UntagResource", {"TagKeys": ["k"]})):
        body = json.dumps({"ResourceArn": arn, **changed}).encode()
        answer = send(url, body, target(operation))
        assert (answer.status, answer.body) == (200, b"")


@fact("tables.133", "tables.134", "tables.136")
def test_tags_are_added_replaced_and_removed(client: Any, arn: str) -> None:
    assert listed(client, arn) == {"born": "with"}
    new = tag_list({"a": "1", "born": "again"})
    assert call(client, "TagResource", {"ResourceArn": arn, "Tags": new}) == {}
    assert listed(client, arn) == {"born": "again", "a": "1"}
    assert call(client, "UntagResource", {"ResourceArn": arn, "TagKeys": ["born", "never was"]}) == {}
    assert listed(client, arn) == {"a": "1"}
    client.untag_resource(ResourceArn=arn, TagKeys=["a"])
    assert listed(client, arn) == {}


@fact("tables.137", "tables.164", "tables.210")
def test_tags_are_kept_as_they_are_sent(client: Any, arn: str) -> None:
    text = "é表ж 9\N{NO-BREAK SPACE}\N{IDEOGRAPHIC SPACE}+-=._:/@"
    tags = {text: text, "ä" * 128: "ä" * 256, **dict.fromkeys(("k", "K", "k ", " k", " "), "")}
    client.tag_resource(ResourceArn=arn, Tags=tag_list(tags))
    assert listed(client, arn) == {"born": "with", **tags}
    client.untag_resource(ResourceArn=arn, TagKeys=list(tags))
    assert listed(client, arn) == {"born": "with"}


@fact("tables.211", "streams.80")
def test_a_stream_has_tags_of_its_own(client: Any, name: str, arn: str) -> None:
    stream = client.describe_table(TableName=name)["Table"]["LatestStreamArn"]
    assert listed(client, stream) == {}
    client.tag_resource(ResourceArn=stream, Tags=tag_list({"a": "1", "born": "later"}))
    client.untag_resource(ResourceArn=stream, TagKeys=["a"])
    assert (listed(client, stream), listed(client, arn)) == ({"born": "later"}, {"born": "with"})
    fifty = {"ResourceArn": stream, "Tags": tag_list({str(number): "" for number in range(50)})}
    assert code_and_text(refusal(client, "TagResource", fifty)) == (VE, TOO_MANY)
    client.update_table(TableName=name, StreamSpecification={"StreamEnabled": False})
    renewed = client.update_table(TableName=name, StreamSpecification=STREAM)["TableDescription"]
    assert listed(client, renewed["LatestStreamArn"]) == {}


@fact("tables.86")
def test_a_new_table_does_not_inherit_tags(client: Any, name: str) -> None:
    for tags in ({"k": "v"}, {}):
        created = create_table(client, name, Tags=tag_list(tags))
        assert listed(client, created["TableDescription"]["TableArn"]) == tags
        client.delete_table(TableName=name)


@fact("tables.135", "tables.144", "tables.212")
def test_the_limits_apply_to_the_tags_after_a_change(client: Any, arn: str) -> None:
    def refused(tags: dict[str, str]) -> tuple[str, str]:
        return code_and_text(refusal(client, "TagResource", {"ResourceArn": arn, "Tags": tag_list(tags)}))

    tags = {"born": "v" * 240} | {f"k{number:03}": "ä" * 100 for number in range(49)}
    client.tag_resource(ResourceArn=arn, Tags=tag_list(tags))
    assert listed(client, arn) == listed(client, arn, NextToken="no token") == tags
    assert refused({"k": ""}) == (VE, TOO_MANY)
    assert refused({"born": "v" * 241}) == (
        VE,
        "Tag set size 10241 bytes is above max size limit of 10240 bytes",
    )
    client.tag_resource(ResourceArn=arn, Tags=tag_list({"born": ""}))
    assert listed(client, arn) == tags | {"born": ""}
    assert code_and_text(refusal(client, "UntagResource", {"ResourceArn": arn, "TagKeys": [*tags, "k"]})) == (
        VE,
        TOO_MANY,
    )


OPERATIONS: dict[str, dict[str, Any]] = {
    "TagResource": {"Tags": TAG},
    "UntagResource": {"TagKeys": ["k"]},
    "ListTagsOfResource": {},
}
INVALID = "Invalid TableArn: Invalid ResourceArn provided as input {}"
NOT_FOUND = "Requested resource not found: ResourceArn: {} not found"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("resource", "code", "text"),
    [
        ("", VE, "Invalid TableArn"),
        ("tab", VE, f"{P}ARNs must start with 'arn:': tab"),
        (f"{MISSING}!", VE, INVALID),
        (MISSING.replace("us-east-1", "eu-west-1"), VE, INVALID),
        (MISSING.replace("arn:aws:", "arn:aws-cn:"), VE, INVALID),
        (
            f"{MISSING}/index/idx",
            VE,
            f"{P}Invalid resource arn provided, only table or stream is accepted. Provided resource arn: {{}}",
        ),
        (
            f"{MISSING}/backup/01700000000000-0123abcd",
            VE,
            f"{P}Provided Arn is not a DynamoDB resource arn: {{}}",
        ),
        (MISSING.replace("0" * 12, "9" * 12), "AccessDeniedException", "Access is denied"),
        (MISSING, RNF, NOT_FOUND),
        (f"{MISSING}/stream/2026-01-01T00:00:00.000", RNF, NOT_FOUND),
    ],
)
@fact("tables.139", "tables.141", "tables.142")
def test_arns_of_other_things_than_own_tables_and_streams_are_refused(
    client: Any, resource: str, code: str, text: str
) -> None:
    for operation, members in OPERATIONS.items():
        reported = code_and_text(refusal(client, operation, {"ResourceArn": resource, **members}))
        assert reported == (code, text.format(resource))


@fact("tables.140", "tables.141")
def test_requests_without_tags_and_for_unknown_streams_are_refused(client: Any, arn: str) -> None:
    for operation, member, what in (("TagResource", "Tags", "Tag"), ("UntagResource", "TagKeys", "Tag Key")):
        for given in ({}, {member: []}):
            reported = code_and_text(refusal(client, operation, {"ResourceArn": arn, **given}))
            assert reported == (VE, f"Atleast one {what} needs to be provided as Input.")
    stream = f"{arn}/stream/2099-01-01T00:00:00.000"
    for operation, members in OPERATIONS.items():
        reported = code_and_text(refusal(client, operation, {"ResourceArn": stream, **members}))
        assert reported == (RNF, NOT_FOUND.format(stream))


@pytest.mark.slow
@fact("tables.137", "tables.138", "tables.143", "tables.164", "tables.213")
def test_a_request_with_an_invalid_tag_changes_nothing(client: Any, arn: str) -> None:
    def refused(**tag: str) -> tuple[str, str]:
        return code_and_text(refusal(client, "TagResource", {"ResourceArn": arn, "Tags": [*TAG, tag]}))

    def refused_key(key: str) -> tuple[str, str]:
        reported = code_and_text(
            refusal(client, "UntagResource", {"ResourceArn": arn, "TagKeys": ["born", key]})
        )
        assert refused(Key=key, Value="") == reported
        return reported

    characters = "!#%,&*;?\\~<>|\"'([{\n😀"
    for key in ("", "k" * 129, *characters):
        assert refused_key(key) == (VE, f"The Tag Key provided is invalid, Key: {key}")
    for value in ("v" * 257, "a,b"):
        assert refused(Key="a", Value=value) == (VE, f"The Tag Value provided is invalid, Value: {value}")
    assert refused(Value="") == (VE, "The Tag Key provided is invalid, Key: null")
    assert refused(Key="a") == (VE, "The Tag Value provided is invalid, Value: null")
    assert refused_key("AwS:k") == (VE, "Tag Key cannot be prefixed with aws:, Key: AwS:k")
    assert refused(Key="k", Value="") == (
        VE,
        "Duplicate Tag Keys provided as input: Duplicate Tag Key found k",
    )
    assert listed(client, arn) == {"born": "with"}
