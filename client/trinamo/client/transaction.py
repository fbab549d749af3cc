"""Transactions: writes to several items that take effect together or not at all, and reads of one moment.

    async with db.transaction() as t:
        t.update(stock, {"sku": "tea"}, Add("left", -2), condition=Attr("left") >= 2)
        t.put(orders, {"id": "a", "sku": "tea", "count": 2}, condition=Attr("id").missing())

1. Nothing is sent before the end of the block, and nothing at all if the block raises.
2. All attempts have the same token. The service performs the writes of a token once, so every failure can be retried.
"""

from collections.abc import Mapping, Sequence
from types import TracebackType
from typing import Any, Final

from trinamo.client.calls import sparse_keys
from trinamo.client.calls.caller import Caller
from trinamo.client.calls.item_requests import ItemRequests, class_of
from trinamo.client.codec.codec import codec_for
from trinamo.client.codec.plain import from_item
from trinamo.client.environment import rng_of
from trinamo.client.errors import TransactionCanceled
from trinamo.client.expressions import Change, Condition
from trinamo.client.table import Table
from trinamo.model.requests.limits import TRANSACTION_ITEMS_MAX

_TOKEN_BYTES: Final = 16  # written with 32 digits; DynamoDB: a token has at most 36 characters


class Transaction:
    """The writes of one `async with` block. They are performed together at its end.

    Each write must be for a different item. Tables are given as `Table` or by name.
    """

    def __init__(self, client: Caller, token: str | None) -> None:
        self._client = client
        self._token = token
        self._actions: list[dict[str, Any]] | None = None  # None outside of the block

    def __repr__(self) -> str:
        return f"<Transaction with {len(self._actions or ())} actions>"

    async def __aenter__(self) -> "Transaction":
        self._actions = []
        return self

    async def __aexit__(
        self, kind: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None
    ) -> None:
        actions, self._actions = self._actions, None
        if error is None and actions:
            await self._commit(actions)

    def put(self, table: Table | str, item: Any, *, condition: Condition | str | None = None) -> None:
        """Put an item, replacing an existing one."""
        requests = _requests(self._client, table)
        self._add(
            "Put", {**requests.make(condition=condition, of=class_of(item)), "Item": requests.item(item)}
        )

    def update(
        self,
        table: Table | str,
        key: Mapping[str, Any],
        *changes: Change | str,
        condition: Condition | str | None = None,
        of: Any = None,
    ) -> None:
        """Update an item, or create it. The fields of the class `of` convert the values."""
        self._add(
            "Update",
            _requests(self._client, table).make(key=key, changes=changes, condition=condition, of=of),
        )

    def delete(
        self,
        table: Table | str,
        key: Mapping[str, Any],
        *,
        condition: Condition | str | None = None,
        of: Any = None,
    ) -> None:
        """Delete an item if it exists."""
        self._add("Delete", _requests(self._client, table).make(key=key, condition=condition, of=of))

    def check(
        self, table: Table | str, key: Mapping[str, Any], condition: Condition | str, *, of: Any = None
    ) -> None:
        """Check a condition on an item without changing it."""
        self._add("ConditionCheck", _requests(self._client, table).make(key=key, condition=condition, of=of))

    def _add(self, kind: str, parameters: dict[str, Any]) -> None:
        if self._actions is None:
            raise RuntimeError("a transaction accepts writes only within its `async with` block")
        if len(self._actions) == TRANSACTION_ITEMS_MAX:  # the service's error is a dump of the whole request
            raise ValueError(f"a transaction can have at most {TRANSACTION_ITEMS_MAX} writes")
        self._actions.append({kind: parameters})

    async def _commit(self, actions: Sequence[dict[str, Any]]) -> None:
        token = self._token or rng_of(self._client.environment).randbytes(_TOKEN_BYTES).hex()
        request = {"TransactItems": actions, "ClientRequestToken": token}
        await _call(self._client, "TransactWriteItems", request)


async def read_together(
    client: Caller, items: Sequence[tuple[Table | str, Mapping[str, Any]]], into: Any
) -> list[Any]:
    """Return the items with these tables and keys as they were at one moment, None for each that does not exist."""
    if not all(isinstance(item, tuple) for item in items):
        raise TypeError("transact_get takes pairs: transact_get((orders, key), (stock, key))")
    tables = [_requests(client, table) for table, _ in items]
    gets = [{"Get": table.make(key=key, of=into)} for table, (_, key) in zip(tables, items, strict=True)]
    answer = await _call(client, "TransactGetItems", {"TransactItems": gets})
    found = zip(tables, answer["Responses"], strict=True)
    return [table.codec.loader(into)(each["Item"]) if "Item" in each else None for table, each in found]


def _requests(client: Caller, table: Table | str) -> ItemRequests:
    if isinstance(table, str):
        return ItemRequests(table, codec=codec_for(False, getattr(client, "_converters", None)))
    return ItemRequests(table.name, table.floats, table.codec)


async def _call(client: Caller, operation: str, request: dict[str, Any]) -> dict[str, Any]:
    """Perform a transaction. If it is canceled, the traceback says which actions have failed."""
    try:
        return await sparse_keys.write(client, operation, request)
    except TransactionCanceled as canceled:
        reasons = zip(request["TransactItems"], canceled.reasons, strict=False)
        for position, (action, reason) in enumerate(reasons):
            if reason is not None:
                [(kind, parameters)] = action.items()
                key = f" {from_item(parameters['Key'])}" if "Key" in parameters else ""
                canceled.add_note(f"reasons[{position}]: {kind} in {parameters['TableName']}{key}: {reason}")
        raise
