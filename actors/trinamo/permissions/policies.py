"""Policy documents and their statements. What cannot be evaluated is refused, so that no policy only seems to hold."""

import re
from collections.abc import Mapping, Sequence
from functools import lru_cache
from typing import Any, Final

import attrs
import orjson

from trinamo.base import frozen
from trinamo.base.nesting import load_json
from trinamo.model.settings.policy_documents import OF_DOCUMENT, VERSIONS, listed, repetition_in
from trinamo.permissions.conditions import Condition, Unevaluable, check_keys, read_conditions
from trinamo.permissions.errors import BadPolicy
from trinamo.permissions.patterns import Text, is_like, pattern_of, read_text

VERSION: Final = "2012-10-17"  # the earlier one has no variables
SERVICES: Final = ("dynamodb", "application-autoscaling")
_OF_STATEMENT: Final = ("Sid", "Effect", "Action", "NotAction", "Resource", "NotResource", "Condition")
_PRINCIPALS: Final = ("Principal", "NotPrincipal")
_ACTION: Final = re.compile(r"\*|[a-z0-9*?-]+:[a-z0-9*?_-]+")
_RESOURCE: Final = re.compile(r"\*|arn:.*\S")
_STORED_MAX: Final = 256  # cached policies of resources


@frozen
class Statement:
    """A statement. `label` is its Sid or its number; `actions` are patterns in lower case."""

    label: str
    denies: bool
    actions: tuple[str, ...]
    resources: tuple[Text, ...]
    not_action: bool = False
    not_resource: bool = False
    principals: frozenset[str] | None = None  # only in the policy of a resource
    not_principal: bool = False
    conditions: tuple[Condition | Unevaluable, ...] = ()

    @property
    def keys(self) -> list[str]:
        """The condition keys that it uses, as they are written."""
        return [key for part in (*self.conditions, *self.resources) for key in part.keys]

    def has_action(self, action: str) -> bool:
        lower = action.lower()
        return any(is_like(lower, pattern) for pattern in self.actions) != self.not_action


@frozen
class Policy:
    """Statements, and the condition keys that they use, in lower case."""

    statements: tuple[Statement, ...]
    keys: frozenset[str]


def _policy_of(statements: Sequence[Statement]) -> Policy:
    return Policy(tuple(statements), frozenset(key.lower() for each in statements for key in each.keys))


def read_policy(given: Any, *, of_resource: bool = False) -> Policy:
    """Return the policy of a document, of its JSON text, or of a list of either. Raises `BadPolicy`."""
    documents = given if isinstance(given, list) else [given]
    statements: list[Statement] = []
    for number, document in enumerate(map(_tree_of, documents), 1):
        name = document.get("Id") or (f"policy {number}" if len(documents) > 1 else None)
        for position, tree in enumerate(listed(document["Statement"]), 1):
            label = _label(tree, position) + (f" of {name}" if name else "")
            try:
                statements.append(_read_statement(label, tree, document, of_resource=of_resource))
            except BadPolicy as error:
                raise BadPolicy(f"{label}: {error}") from None
    return _policy_of(statements)


def _tree_of(document: Any) -> dict[str, Any]:
    if isinstance(document, str):
        if (reason := repetition_in(document)) is not None:
            raise BadPolicy(reason)
        try:
            document = load_json(document)
        except orjson.JSONDecodeError as error:
            raise BadPolicy(f"the policy is not JSON: {error}") from None
    if not isinstance(document, dict) or "Statement" not in document:
        raise BadPolicy('a policy must be an object such as {"Version": "2012-10-17", "Statement": [...]}')
    _check_members(document, OF_DOCUMENT, "a policy")
    for name in ("Version", "Id"):
        if not isinstance(document.get(name, ""), str):
            raise BadPolicy(f"the {name} of a policy must be a string")
    if document.get("Version", VERSION) not in VERSIONS:
        raise BadPolicy(f'the Version of a policy must be "{VERSION}", not {document["Version"]!r}')
    return document


def _label(tree: Any, position: int) -> str:
    sid = tree.get("Sid") if isinstance(tree, dict) else None
    return f"statement {sid if sid and isinstance(sid, str) else position}"


def _check_members(tree: Mapping[str, Any], known: Sequence[str], what: str) -> None:
    for name in tree:
        if name not in known:
            raise BadPolicy(f"{what} cannot have the field {name}; valid fields are {', '.join(known)}")


def _read_statement(label: str, tree: Any, document: Mapping[str, Any], *, of_resource: bool) -> Statement:
    if not isinstance(tree, dict):
        raise BadPolicy("a statement must be an object")
    if of_resource:
        _check_members(tree, _OF_STATEMENT + _PRINCIPALS, "a statement")
    else:
        _check_members(tree, _OF_STATEMENT, "a statement of an identity-based policy")
    if not isinstance(tree.get("Sid", ""), str) and not of_resource:  # stored ones may have any
        raise BadPolicy("its Sid must be a string")
    variables = document.get("Version") == VERSION
    statement = _without_conditions(label, tree, variables=variables, of_resource=of_resource)
    if statement.denies or not of_resource:
        _check_forms(statement)
    if not statement.not_action and not any(map(is_served, statement.actions)):
        return attrs.evolve(statement, resources=())  # it never matches, so its keys need not be known
    check_keys(statement.keys)
    conditions = read_conditions(tree.get("Condition", {}), variables=variables)
    return attrs.evolve(statement, conditions=tuple(conditions))


def is_served(action: str) -> bool:
    """Whether a pattern may match an action of this server. One without a service is taken for that."""
    service, colon, _ = action.lower().partition(":")
    return not colon or any(is_like(each, service) for each in SERVICES)


def _check_forms(statement: Statement) -> None:
    """IAM refuses these. Here they would match nothing, which in a Deny nobody would notice."""
    for action in statement.actions:
        if not _ACTION.fullmatch(action):
            raise BadPolicy(f"an action must have the form dynamodb:GetItem, not {action!r}")
    for resource in statement.resources:
        if not _RESOURCE.fullmatch(resource.written):
            raise BadPolicy(f'a Resource must be "*" or an ARN, not {resource.written!r}')


def _without_conditions(label: str, tree: dict[str, Any], *, variables: bool, of_resource: bool) -> Statement:
    if tree.get("Effect") not in ("Allow", "Deny"):
        raise BadPolicy('its Effect must be "Allow" or "Deny"')
    (actions, not_action), (resources, not_resource) = _either(tree, "Action"), _either(tree, "Resource")
    principals, not_principal = _either(tree, "Principal") if of_resource else (None, False)
    return Statement(
        label,
        tree["Effect"] == "Deny",
        tuple(pattern_of(each.lower()) for each in _texts(actions, "Action")),
        tuple(read_text(each, variables=variables) for each in _texts(resources, "Resource")),
        not_action,
        not_resource,
        _read_principals(principals) if of_resource else None,
        not_principal,
    )


def _either(tree: Mapping[str, Any], name: str) -> tuple[Any, bool]:
    """Return a member or its negation, and whether it is the negation."""
    negated = f"Not{name}" in tree
    if negated == (name in tree):
        raise BadPolicy(f"it needs either {name} or Not{name}")
    return tree[f"Not{name}" if negated else name], negated


def _texts(given: Any, name: str) -> list[str]:
    texts = listed(given)
    if not texts or not all(isinstance(each, str) for each in texts):
        raise BadPolicy(f"its {name} must be a string or a list of strings")
    return texts


def _read_principals(given: Any) -> frozenset[str]:
    """Services and identity providers never send a request here."""
    if isinstance(given, dict):
        return frozenset(_texts(given["AWS"], "Principal") if "AWS" in given else ())
    return frozenset(_texts(given, "Principal"))


@lru_cache(_STORED_MAX)
def stored_policy(text: str) -> Policy:
    """Return the policy of a resource. What would be refused now is kept, as a condition that cannot be evaluated."""
    document = orjson.loads(text)
    trees = enumerate(listed(document["Statement"]), 1)
    return _policy_of([_stored_statement(_label(tree, at), tree, document) for at, tree in trees])


def _stored_statement(label: str, tree: dict[str, Any], document: Mapping[str, Any]) -> Statement:
    known = {name: value for name, value in tree.items() if name in _OF_STATEMENT + _PRINCIPALS}
    try:
        return _read_statement(label, known, document, of_resource=True)
    except BadPolicy as error:
        unknown = (Unevaluable(str(error)),)
    try:
        statement = _without_conditions(
            label, known, variables=document.get("Version") == VERSION, of_resource=True
        )
    except BadPolicy:
        anything = read_text("*", variables=False)
        statement = Statement(
            label, tree.get("Effect") != "Allow", ("*",), (anything,), principals=frozenset("*")
        )
    return attrs.evolve(statement, conditions=unknown)
