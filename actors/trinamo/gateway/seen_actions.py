"""The actions that clients have asked for, and on which resources: what a least policy must allow.

It is always on. So most requests only look up their *form*: the operation, and the names that decide what it needs. Only for a
new form are the needs found, by the code that judges requests.
"""

from collections.abc import Callable, Hashable, Sequence
from typing import Any, Final, Protocol

from trinamo.access.accesses import Access, ApiCall
from trinamo.access.namespaces import SEPARATE, Namespace
from trinamo.access.operations import Trait, operations_with
from trinamo.gateway.caller import DEFAULT_ACCOUNT

FORMS_MAX: Final = 4_096
_FORM_SIZE_MAX: Final = 4_096  # characters; a form may have members that the operation ignores
ACTIONS_MAX: Final = 20_000  # eight for each table that a Region may have
_FREQUENT: Final = operations_with(Trait.ITEMS) | {"GetRecords"}


class Asked(Protocol):
    """The part of `ApiRequest` that is used here."""

    operation: str
    parameters: dict[str, Any]
    account: str
    region: str

    @property
    def accesses(self) -> Sequence[Access]: ...


class SeenActions:
    """`actions` has the caller's account, the action and the resource. A worker thread may add to it."""

    def __init__(self, namespace: Namespace = SEPARATE) -> None:
        self._namespace = namespace
        self.forms: set[Hashable] = set()
        self.actions: set[tuple[str, str, str]] = set()
        self.is_complete = True
        """False if there were more than `ACTIONS_MAX`."""
        self.before_clear: Callable[[], None] | None = None

    def __repr__(self) -> str:
        return f"<SeenActions {len(self.actions)}>"

    def add(self, request: Asked) -> None:
        """Record a request. Its parameters have not been checked."""
        form = _form(request)
        try:
            if form in self.forms:
                return
        except TypeError:  # a name is a list or an object
            form = None
        if self._add_needs(request) and form is not None and len(repr(form)) <= _FORM_SIZE_MAX:
            if len(self.forms) >= FORMS_MAX:
                self.forms.clear()
            self.forms.add(form)

    def _add_needs(self, request: Asked) -> bool:
        """Return whether the request is valid enough to tell all that it needs. The valid statements of a batch count."""
        from trinamo.permissions.needs import Need, needs_of

        call = ApiCall(request.operation, request.parameters, request.account, request.region)
        found = needs_of(call, request.accesses, self._namespace.of(request.account))
        needs = [each for each in found if isinstance(each, Need)]
        for need in needs:
            action = request.account, need.action, need.lasting_resource
            if self._namespace.is_sandbox(request.account):  # one policy covers the tests of all sandboxes
                home = self._namespace.account or DEFAULT_ACCOUNT
                action = home, need.action, need.lasting_resource.replace(request.account, home, 1)
            self.add_action(action)
        return len(needs) == len(found)

    def add_action(self, action: tuple[str, str, str]) -> None:
        if len(self.actions) < ACTIONS_MAX:
            self.actions.add(action)
        elif action not in self.actions:
            self.is_complete = False

    def clear(self, account: str | None = None) -> None:
        """Forget the requests of all accounts, or of one."""
        if self.before_clear is not None:
            self.before_clear()
        self.forms.clear()
        self.actions = {each for each in list(self.actions) if account not in (None, each[0])}
        self.is_complete = self.is_complete or account is None


def _form(request: Asked) -> Hashable:
    """Return a value that is equal for requests with equal needs; None for a rare operation."""
    operation, caller, parameters = request.operation, (request.account, request.region), request.parameters
    match operation:  # `Admission` looks up these two forms by itself
        case "GetItem" | "PutItem" | "UpdateItem" | "DeleteItem":
            return operation, caller, parameters.get("TableName")
        case "Query" | "Scan":
            return operation, caller, parameters.get("TableName"), parameters.get("IndexName")
    if operation not in _FREQUENT:
        return None
    return operation, caller, frozenset((part.action, part.name, part.index) for part in request.accesses)
