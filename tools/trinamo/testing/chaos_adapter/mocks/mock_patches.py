"""Recognizes requests for DynamoDB among the calls of `unittest.mock`, and of clients with an active `Stubber`.

A mock has no type, so the name of the method and its keywords decide. The patches stay for the life of the process.

Every call of a mock passes `CallableMixin.__call__`, so that method is patched. A stubbed client is a real one, so its
requests are taken from a wrapper around botocore's API calls.
"""

import functools
from collections.abc import Callable
from typing import Any, Final, NamedTuple, Protocol
from weakref import WeakSet

from trinamo.bugs.chaos.records.reasons import Reason
from trinamo.testing.patches.botocore import is_async, wrap_api_calls
from trinamo.testing.patches.support import patch_when_imported, replace
from trinamo.testing.patches.unittest import MOCK_MODULES, name_of_mock, parents_of_mock

_EFFECT: Final = "chaos cannot examine the code behind its mocks"
_METHODS: Final = {
    "batch_get_item": ("BatchGetItem", None),
    "batch_write_item": ("BatchWriteItem", None),
    "delete_item": ("DeleteItem", "Key"),
    "get_item": ("GetItem", "Key"),
    "put_item": ("PutItem", "Item"),
    "query": ("Query", "KeyConditionExpression"),
    "scan": ("Scan", None),
    "transact_write_items": ("TransactWriteItems", None),
    "update_item": ("UpdateItem", "Key"),
}
"""The operation of each method, and a keyword that tells it from other methods of that name, if it needs one."""
_OPERATIONS: Final = {operation for operation, _ in _METHODS.values()}
_UNEXAMINED: Final = {
    "batch_execute_statement": "BatchExecuteStatement",
    "execute_statement": "ExecuteStatement",
    "execute_transaction": "ExecuteTransaction",
    "transact_get_items": "TransactGetItems",
}
"""The methods whose operations chaos cannot examine behind a mock. Their sites are only listed."""


class MockCall(NamedTuple):
    """A request that a mock has received. `proceed` lets the mock respond as the test has configured it."""

    operation: str
    parameters: dict[str, Any]
    proceed: Callable[[], Any]
    is_async: bool = False


class MockWatcher(Protocol):
    """Gets each call of a mock. What `on_request` returns is the mock's response."""

    def on_request(self, call: MockCall) -> Any: ...
    def on_unexamined(self, operation: str, reason: Reason) -> None: ...
    def on_other_call(self, method: str, arguments: Any) -> None: ...


watchers: list[MockWatcher] = []
"""A stack: only the last watcher gets the calls."""


@functools.cache
def watch_mocks() -> None:
    for name in MOCK_MODULES:
        patch_when_imported(name, _patch_mock, _EFFECT)
    patch_when_imported("botocore.stub", _patch_stubber, _EFFECT)


def _patch_mock(module: Any) -> None:
    original, asynchronous = module.CallableMixin.__call__, getattr(module, "AsyncMockMixin", ())

    @replace(module.CallableMixin, "__call__")
    def call(mock: Any, /, *arguments: Any, **named: Any) -> Any:
        __tracebackhide__ = True
        for watcher in watchers[-1:]:  # the last watcher, if there is one
            method = name_of_mock(mock)
            if not arguments and _is_request(mock, method, named):
                proceed = functools.partial(original, mock, **named)
                parameters, is_awaited = _table_of(mock) | named, issubclass(type(mock), asynchronous)
                return watcher.on_request(MockCall(_METHODS[method][0], parameters, proceed, is_awaited))
            if unexamined := _unexamined(method, named):
                watcher.on_unexamined(*unexamined)
            watcher.on_other_call(method, [arguments, named])
        return original(mock, *arguments, **named)


def _is_request(mock: Any, method: str, named: dict[str, Any]) -> bool:
    """Whether a call of a mock looks like a request of boto3, whose keywords all begin with a capital letter.

    The `put_item` and `delete_item` of a `batch_writer` are no requests: they only add to a batch.
    """
    if method not in _METHODS or _METHODS[method][1] not in (None, *named):
        return False
    return all(name[:1].isupper() for name in named) and "batch_writer" not in map(
        name_of_mock, parents_of_mock(mock)
    )


def _unexamined(method: str, named: dict[str, Any]) -> tuple[str, Reason] | None:
    """Return the operation and the reason, if a call stands for a request that chaos cannot examine."""
    # The Data APIs of RDS and Redshift have such methods too, with the keywords sql, Sql and Sqls.
    if method in _UNEXAMINED and named and all(name[:1].isupper() and "Sql" not in name for name in named):
        return _UNEXAMINED[method], Reason.MOCKED_OPERATION
    if method == "batch_writer":
        return "BatchWriteItem", Reason.MOCKED_LOOP
    is_of_glue = "DatabaseName" in named  # it has tables too, and so has Athena
    if method == "paginate" and "TableName" in named and not is_of_glue:
        return "Query" if "KeyConditionExpression" in named else "Scan", Reason.MOCKED_LOOP
    return None


def _table_of(method: Any) -> dict[str, str]:
    """Return the parameter TableName for a method of a mocked `resource.Table(name)`, or nothing if the name is unknown.

    A mocked resource returns the same table for every name, so the name is known only if there was just one.
    """
    # For `resource.Table(name).query`, the first parent is the table, and the second is the mock `Table`, if there is one.
    for maker in parents_of_mock(method)[1:2]:
        calls = maker.call_args_list if name_of_mock(maker) == "Table" else ()
        names = [name for arguments, named in calls for name in (*arguments, *named.values())]
        if names and all(type(each) is str and each == names[0] for each in names):
            return {"TableName": names[0]}
    return {}


def _patch_stubber(module: Any) -> None:
    """Give the watcher the requests of each DynamoDB client while its `Stubber` is active."""
    start, stop = module.Stubber.activate, module.Stubber.deactivate
    stubbed: WeakSet[Any] = WeakSet()

    @replace(module.Stubber, "activate")
    def activate(stubber: Any) -> None:
        start(stubber)
        if stubber.client.meta.service_model.service_name == "dynamodb" and not is_async(stubber.client):
            stubbed.add(stubber.client)

    @replace(module.Stubber, "deactivate")
    def deactivate(stubber: Any) -> None:
        stop(stubber)
        stubbed.discard(stubber.client)

    def around(client: Any, operation: str, parameters: Any, proceed: Callable[[], Any]) -> Any:
        __tracebackhide__ = True
        if watchers and client in stubbed and operation in _OPERATIONS:
            return watchers[-1].on_request(MockCall(operation, parameters, proceed))
        if watchers and client in stubbed and operation in _UNEXAMINED.values():
            watchers[-1].on_unexamined(operation, Reason.MOCKED_OPERATION)
        return proceed()

    wrap_api_calls(around, _EFFECT)
