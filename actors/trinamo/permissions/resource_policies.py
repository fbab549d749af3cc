"""What DynamoDB checks when a table or a stream gets a policy, beyond the form of the document.

Policies that are stored already are not checked again. Actions with wildcards are accepted, since AWS's rule is not known.
"""

from collections.abc import Iterator, Mapping, Sequence
from typing import Any, Final

import orjson

from trinamo.model.requests.errors import invalid_parameters
from trinamo.model.settings.policy_documents import listed
from trinamo.permissions.errors import BadPolicy
from trinamo.permissions.needs import ON_ITEMS, ON_STREAMS
from trinamo.permissions.patterns import is_like, pattern_of
from trinamo.permissions.policies import read_policy

_SERVICE_PRINCIPALS: Final = (
    "glue.amazonaws.com",
    "redshift.amazonaws.com",
    "replication.dynamodb.amazonaws.com",
)
# Resource policies do not apply to some other actions either, but it is not known that these are rejected.
_NEVER_VALID: Final = ("ListStreams", "RestoreTableFromBackup")

Statements = Sequence[Mapping[str, Any]]


def check_resource_policy(text: str, *, of_stream: bool = False) -> None:
    """Check that a policy can be evaluated, and that it suits a table or a stream. Raises `ApiError`."""
    try:
        read_policy(text, of_resource=True)
        statements = listed(orjson.loads(text)["Statement"])
        _check_actions(statements, of_stream=of_stream)
        _check_resources(statements, of_stream=of_stream)
        _check_principals(statements)
    except BadPolicy as error:
        raise invalid_parameters(f"Invalid policy document: {error}") from None


def _values(statements: Statements, name: str) -> Iterator[Any]:
    """Yield the values of a member and of its negation, in all statements."""
    for statement in statements:
        yield from listed(statement.get(name, statement.get(f"Not{name}")))


def _check_actions(statements: Statements, *, of_stream: bool) -> None:
    actions = list(dict.fromkeys(_values(statements, "Action")))
    for action in actions:
        service, colon, _ = action.lower().partition(":")
        if colon and not is_like("dynamodb", pattern_of(service)):
            raise BadPolicy("Action field includes AWS services that are inconsistent with specified vendor")
    unsuited = {
        f"dynamodb:{name.lower()}" for name in (*_NEVER_VALID, *(ON_ITEMS if of_stream else ON_STREAMS))
    }
    if invalid := [f'"{each}"' for each in actions if each.lower() in unsuited]:
        raise BadPolicy(f"The following action names are invalid: {', '.join(invalid)}")


def _check_resources(statements: Statements, *, of_stream: bool) -> None:
    for arn in _values(statements, "Resource"):
        relative_id = arn.split(":", 5)[-1]
        names_stream = relative_id.split("/")[2:3] == ["stream"]
        may_match_stream = names_stream or "*" in relative_id
        if relative_id.startswith("table/") and (not may_match_stream if of_stream else names_stream):
            raise BadPolicy(f'The relative-id "{relative_id}" is invalid for ARN "{arn}"')


def _check_principals(statements: Statements) -> None:
    if any("NotPrincipal" in each and each["Effect"] == "Allow" for each in statements):
        raise BadPolicy("NotPrincipal is only supported with the Effect Deny")
    for principal in _values(statements, "Principal"):
        for service in listed(principal.get("Service", [])) if isinstance(principal, dict) else ():
            if service not in _SERVICE_PRINCIPALS:
                raise BadPolicy("Policy contains invalid service principal")
