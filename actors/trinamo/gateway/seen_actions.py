"""The actions that clients have asked for, and on which resources: what a least policy must allow.

It is always on. So most requests only look up their *form*: the operation, and the names that decide what it needs. Only for a
new form are the needs found, by the code that judges requests.
"""

from collections.abc import Hashable
from typing import Any, Final

from trinamo.gateway.caller import Caller
from trinamo.model.requests.errors import ApiError

FORMS_MAX: Final = 4_096
_FORM_SIZE_MAX: Final = 4_096  # characters; a form may have members that the operation ignores
ACTIONS_MAX: Final = 20_000  # eight for each table that a Region may have


class SeenActions:
    """`actions` has the caller's account, the action and the resource. A worker thread may add to it."""

    def __init__(self) -> None:
        self.forms: set[Hashable] = set()
        self.actions: set[tuple[str, str, str]] = set()
        self.is_complete = True
        """False if there were more than `ACTIONS_MAX`."""

    def __repr__(self) -> str:
        return f"<SeenActions {len(self.actions)}>"

    def add(self, operation: str, caller: Caller, parameters: dict[str, Any]) -> None:
        """Record a request. Its parameters have not been checked."""
        try:
            form = _form(operation, caller, parameters)
            if form in self.forms:
                return
        except (LookupError, TypeError, AttributeError, ApiError):
            form = None  # the valid statements of a batch count
        if (
            self._add_needs(operation, caller, parameters)
            and form is not None
            and len(repr(form)) <= _FORM_SIZE_MAX
        ):
            if len(self.forms) >= FORMS_MAX:
                self.forms.clear()
            self.forms.add(form)

    def _add_needs(self, operation: str, caller: Caller, parameters: dict[str, Any]) -> bool:
        """Return whether the request is valid enough to tell all that it needs."""
        from trinamo.permissions.needs import Call, Need, needs_of

        found = needs_of(Call(operation, parameters, *caller))
        needs = [each for each in found if isinstance(each, Need)]
        for need in needs:
            action = caller.account, need.action, need.lasting_resource
            if len(self.actions) < ACTIONS_MAX:
                self.actions.add(action)
            elif action not in self.actions:
                self.is_complete = False
        return len(needs) == len(found)

    def clear(self, account: str | None = None) -> None:
        """Forget the requests of all accounts, or of one."""
        self.forms.clear()
        self.actions = {each for each in list(self.actions) if account not in (None, each[0])}
        self.is_complete = self.is_complete or account is None


def _form(operation: str, caller: Caller, parameters: dict[str, Any]) -> Hashable:
    """Return a value that is equal for requests with equal needs; None for a rare operation."""
    match operation:
        case "Query" | "Scan":
            return operation, caller, parameters["TableName"], parameters.get("IndexName")
        case "GetItem" | "PutItem" | "UpdateItem" | "DeleteItem":
            return operation, caller, parameters["TableName"]  # `Admission` looks this one up by itself
        case "BatchGetItem" | "BatchWriteItem":
            names: Any = parameters["RequestItems"].keys()
        case "TransactGetItems" | "TransactWriteItems":
            elements = parameters["TransactItems"]
            names = [(name, each[name]["TableName"]) for each in elements for name in each]
        case "ExecuteStatement":
            names = [_kind_of(parameters)]
        case "BatchExecuteStatement" | "ExecuteTransaction":
            names = map(_kind_of, parameters["Statements" if operation[0] == "B" else "TransactStatements"])
        case "GetRecords":
            names = [each for each in parameters["ShardIterator"].split("|") if each.startswith("arn:")]
        case _:
            return None
    return operation, caller, frozenset(names)


def _kind_of(part: dict[str, Any]) -> Hashable:
    from trinamo.partiql import STATEMENT_LENGTH_MAX, parse

    text = part["Statement"]
    if type(text) is not str or len(text) > STATEMENT_LENGTH_MAX:
        raise TypeError("not a statement")
    body: Any = parse(text).body  # the operation finds it in the parser's cache
    body = getattr(body, "select", body)
    return type(body), body.source.table, body.source.index
