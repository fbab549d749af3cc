"""The data source `aws_iam_policy_document`, as the JSON that Terraform makes of it."""

from typing import Any, Final

import orjson

from trinamo.permissions.policies import VERSION
from trinamo.templates.terraform.resources import Arguments, blocks_of
from trinamo.templates.terraform.values import known, text

POLICY_DOCUMENT: Final = "aws_iam_policy_document"

_LISTS: Final = {
    "actions": "Action",
    "not_actions": "NotAction",
    "resources": "Resource",
    "not_resources": "NotResource",
}


def policy_json(document: Arguments) -> str:
    """Return the attribute `json`. A statement replaces an earlier one with the same Sid. Raises `ValueError`."""
    own = [_statement(each) for each in blocks_of(document, "statement")]
    statements = [*_included(document, "source"), *own, *_included(document, "override")]
    by_sid = {each.get("Sid") or number: each for number, each in enumerate(statements)}
    policy = {"Version": known(document.get("version")) or VERSION, "Statement": list(by_sid.values())}
    if name := known(document.get("policy_id")):
        policy["Id"] = name
    return orjson.dumps(policy).decode()


def _included(document: Arguments, kind: str) -> list[dict[str, Any]]:
    statements = []
    for each in (document.get(f"{kind}_json"), *(known(document.get(f"{kind}_policy_documents")) or ())):
        try:
            found = orjson.loads(known(each) or "{}").get("Statement", [])
        except orjson.JSONDecodeError:
            raise TypeError(f"one of the {kind}_policy_documents is not JSON") from None
        statements += found if isinstance(found, list) else [found]
    return statements


def _statement(block: Arguments) -> dict[str, Any]:
    statement: dict[str, Any] = {
        "Sid": known(block.get("sid")),
        "Effect": known(block.get("effect")) or "Allow",
    }
    statement |= {member: _texts(block, name) for name, member in _LISTS.items()}
    for name, member in (("principals", "Principal"), ("not_principals", "NotPrincipal")):
        principals: dict[str, list[str]] = {}
        for each in blocks_of(block, name):
            principals.setdefault(text(each["type"]), []).extend(_texts(each, "identifiers"))
        statement[member] = "*" if "*" in principals else principals
    for each in blocks_of(block, "condition"):
        keys = statement.setdefault("Condition", {}).setdefault(text(each["test"]), {})
        keys.setdefault(text(each["variable"]), []).extend(_texts(each, "values"))
    return {member: value for member, value in statement.items() if value}


def _texts(block: Arguments, name: str) -> list[str]:
    """`&{` is how Terraform's users write the `${` of IAM's policy variables."""
    return [text(each).replace("&{", "${") for each in blocks_of(block, name)]
