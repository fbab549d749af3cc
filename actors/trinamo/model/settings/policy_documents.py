"""Documents of resource-based policies: their checks, and the canonical form in which the service keeps them.

Documents that differ in blanks, in the order of members, in a list of one against its element, or in an account's number
against the ARN of its root have the same canonical form. The errors have AWS's texts where these are known.
"""

import json
import re
from collections import Counter
from contextlib import suppress
from typing import Any, Final

import orjson

from trinamo.base import Tree
from trinamo.model.requests.errors import ApiError, invalid_parameters, validation
from trinamo.model.requests.limits import RESOURCE_POLICY_SIZE_MAX

_DEFAULT_VERSION: Final = "2008-10-17"
VERSIONS: Final = ("2012-10-17", _DEFAULT_VERSION)
OF_DOCUMENT: Final = ("Version", "Id", "Statement")
_OF_STATEMENT: Final = (
    *("Sid", "Effect", "Principal", "NotPrincipal"),
    *("Action", "NotAction", "Resource", "NotResource", "Condition"),
)
_KINDS_OF_PRINCIPALS: Final = ("AWS", "Service", "Federated", "CanonicalUser")
_ACCOUNT: Final = re.compile(r"[0-9]{12}")
_PRINCIPAL: Final = re.compile(r"\*|[0-9]{12}|arn:aws[a-z-]*:(iam|sts)::[0-9]{12}:\S+")
_BARE_PRINCIPAL: Final = re.compile(r'"(?:Not)?Principal"\s*:\s*(?P<value>"[0-9]{12}"|"arn:|[0-9])')
_UNBOUNDED: Final = (
    "Resource-based policy grants unbounded access in one or more elements."
    " Please revise the policy to ensure least-privilege form of access"
)


def canonical_document(document: str, partition: str = "aws") -> str:
    """Return a policy as it is stored. `partition` is that of its resource's ARN. Raises `ApiError`."""
    if len(document.encode()) > RESOURCE_POLICY_SIZE_MAX:
        raise invalid_parameters(f"Maximum policy size of {RESOURCE_POLICY_SIZE_MAX} bytes exceeded")
    try:
        tree = orjson.loads(document)
    except orjson.JSONDecodeError:
        raise _invalid("This policy contains invalid Json") from None
    _check_bare_principals(document)
    _check_document(tree)
    if (reason := repetition_in(document)) is not None:
        raise _invalid(reason)
    return orjson.dumps(_canonical(tree, partition)).decode()


def is_same_document(stored: str, canonical: str, partition: str) -> bool:
    """Whether a stored policy has this canonical form. Earlier releases stored policies as they were sent."""
    return bool(_canonical(orjson.loads(stored), partition) == orjson.loads(canonical))


def shown_document(stored: str, partition: str) -> str:
    """Return a policy as GetResourcePolicy does: always with a Version."""
    return orjson.dumps({"Version": _DEFAULT_VERSION, **_canonical(orjson.loads(stored), partition)}).decode()


# --- checks


def repetition_in(text: str) -> str | None:
    """Return why IAM refuses a JSON text that has a member twice. A parser keeps the last, and so drops a condition."""
    repeated: list[str] = []

    def note(pairs: list[tuple[str, Any]]) -> None:
        repeated.extend(name for name, count in Counter(name for name, _ in pairs).items() if count > 1)

    with suppress(ValueError, RecursionError):  # other checks refuse these
        json.loads(text, object_pairs_hook=note)
    return f"an object has {repeated[0]} twice" if repeated else None


def _invalid(reason: str) -> ApiError:
    return invalid_parameters(f"Invalid policy document: {reason}")


def _check_bare_principals(document: str) -> None:
    """Reject an account or an ARN that is not inside `{"AWS": …}`. Only the text has the position that the error shows."""
    if found := _BARE_PRINCIPAL.search(document):
        lines = document[: found.start("value")].split("\n")
        raise _invalid(f"Syntax error at position ({len(lines)},{len(lines[-1]) + 1})")


def _check_document(tree: Any) -> None:
    _check_members(tree, OF_DOCUMENT, "a policy")
    if tree.get("Version", _DEFAULT_VERSION) not in VERSIONS:
        raise _invalid(f"its Version must be {' or '.join(VERSIONS)}")
    if not isinstance(tree.get("Id", ""), str):
        raise _invalid("its Id must be a string")
    if "Statement" not in tree:
        raise _invalid("Missing required field Statement")
    if tree["Statement"] == []:
        raise _invalid("Could not parse the policy: Statement is empty!")
    sids: set[str] = set()
    for statement in listed(tree["Statement"]):
        _check_statement(statement)
        if sid := statement.get("Sid"):
            if sid in sids:
                raise _invalid("The Statement Ids in the policy are not unique")
            sids.add(sid)


def _check_members(tree: Any, known: tuple[str, ...], what: str) -> None:
    if not isinstance(tree, dict):
        raise _invalid(f"{what} must be an object")
    for name in tree:
        if name not in known:
            raise _invalid(f"{what} cannot have {name}")


def _check_statement(statement: Any) -> None:
    _check_members(statement, _OF_STATEMENT, "a statement")
    if not isinstance(statement.get("Sid", ""), str):
        raise _invalid("a Sid must be a string")
    if "Effect" not in statement:
        raise _invalid("Missing required field Effect")
    if statement["Effect"] not in ("Allow", "Deny"):
        raise _invalid("the Effect of a statement must be Allow or Deny")
    for name in ("Action", "Resource"):
        if not _is_text(_either(statement, name)):
            raise _invalid(f"the {name} of a statement must be a string or a list of strings")
    _check_principal(_either(statement, "Principal"))
    condition = statement.get("Condition", {})
    if not isinstance(condition, dict) or not all(map(_is_operands, condition.values())):
        raise _invalid("a Condition must have operators, each with keys and their values")
    principal = statement.get("Principal", {})
    is_public = principal == "*" or "*" in listed(principal.get("AWS"))
    if is_public and statement["Effect"] == "Allow" and not condition:
        raise validation(_UNBOUNDED)


def _either(statement: Tree, name: str) -> Any:
    """Return the value of a member or of its negation, of which a statement has exactly one."""
    given = [each for each in (name, f"Not{name}") if each in statement]
    if not given:
        raise _invalid(f"Missing required field {name}")
    if len(given) > 1:
        raise _invalid(f"a statement needs either {name} or Not{name}")
    return statement[given[0]]


def _check_principal(principal: Any) -> None:
    if principal == "*":
        return
    _check_members(principal, _KINDS_OF_PRINCIPALS, "a principal other than *")
    if not principal or not all(map(_is_text, principal.values())):
        raise _invalid("a principal must be named by a string or a list of strings")
    for name in listed(principal.get("AWS", [])):
        if not _PRINCIPAL.fullmatch(name):
            raise invalid_parameters("Invalid principal in policy document.")


def _is_text(value: Any) -> bool:
    """Whether a value is a string, or a list of strings that is not empty."""
    return value != [] and all(isinstance(each, str) for each in listed(value))


def _is_operands(keys: Any) -> bool:
    return isinstance(keys, dict) and all(
        isinstance(each, str | int | float) for values in keys.values() for each in listed(values)
    )


# --- the canonical form


def _canonical(tree: Tree, partition: str) -> Tree:
    statements = [_canonical_statement(each, partition) for each in listed(tree["Statement"])]
    return _ordered({**tree, "Statement": statements}, OF_DOCUMENT)


def _canonical_statement(statement: Tree, partition: str) -> Tree:
    canonical: Tree = _unwrapped(statement)
    for name in ("Principal", "NotPrincipal"):
        principal = canonical.get(name)
        if isinstance(principal, dict) and "AWS" in principal:
            principal["AWS"] = _unwrapped([_as_arn(each, partition) for each in listed(principal["AWS"])])
    return _ordered(canonical, _OF_STATEMENT)


def _as_arn(name: Any, partition: str) -> Any:
    return f"arn:{partition}:iam::{name}:root" if isinstance(name, str) and _ACCOUNT.fullmatch(name) else name


def _unwrapped(value: Any, depth: int = 3) -> Any:
    """Return a value with each list of one replaced by its element, down to the values of a condition."""
    if isinstance(value, dict) and depth:
        return {name: _unwrapped(each, depth - 1) for name, each in value.items()}
    return value[0] if isinstance(value, list) and len(value) == 1 else value


def _ordered(tree: Tree, order: tuple[str, ...]) -> Tree:
    return {name: tree[name] for name in order if name in tree} | tree


def listed(value: Any) -> list[Any]:
    """Return a value that may be one or a list, as a list."""
    return value if isinstance(value, list) else [value]
