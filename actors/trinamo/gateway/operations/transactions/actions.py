"""The common part of TransactWriteItems, TransactGetItems and ExecuteTransaction: their tables, items, answers and capacity.

An error that depends on a table's keys or on stored items belongs to one action: the transaction is cancelled, and the
answer has a reason for each action. All other errors are answered as those of single operations.

A transaction consumes twice as much as single operations, but not more in indexes.
"""

import hashlib
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Any, Final, Literal, NamedTuple

import orjson

from trinamo.expressions.request import check_placeholders
from trinamo.gateway.caller import Caller
from trinamo.gateway.charging import charge, charge_read, charge_refusal, charge_write, item_charge
from trinamo.gateway.database import (
    Action,
    Check,
    Database,
    Delete,
    Put,
    StoredItem,
    Table,
    Token,
    Transacted,
    Update,
    Written,
)
from trinamo.gateway.operations.common.operation import add_if
from trinamo.gateway.operations.common.pauses import Pauses, before_decoding
from trinamo.gateway.operations.common.write_answers import collections_metrics
from trinamo.model.requests.capacity import ConsumedCapacity, read_units, write_units
from trinamo.model.requests.errors import (
    ApiError,
    transaction_canceled,
    transaction_too_large,
    validation,
)
from trinamo.model.requests.limits import TRANSACTION_SIZE_MAX
from trinamo.model.requests.scalar_shapes import String
from trinamo.model.requests.shapes import Member, Request
from trinamo.model.requests.token_content import HASH_SIZE, TokenContent
from trinamo.model.tables.keys import KeySchema, check_key_value, decode_key
from trinamo.model.tables.specs import table_address
from trinamo.model.values.items import Item
from trinamo.model.values.validation import Attributes
from trinamo.usage.charges import THROTTLING_CODES, WRITE_UNITS

Kind = Literal["Read", "Write"]
CLIENT_REQUEST_TOKEN: Final = Member("ClientRequestToken", String(1, 36))
_NAMES, _VALUES = "ExpressionAttributeNames", "ExpressionAttributeValues"
_ANSWER_OPTIONS: Final = frozenset({"ReturnValuesOnConditionCheckFailure"})


def check_one_region(database: Database, caller: Caller, tables: Mapping[str, Table | ApiError]) -> None:
    """Check that all tables are named in one account and Region, although an alias may lead elsewhere. Raises `ApiError`."""
    named = (table_address(name, *caller) for name, each in tables.items() if isinstance(each, Table))
    owners = {database.backups.namespace(each.account, each.region) for each in named}
    if len(owners) > 1:  # the text is ours; that of the service is not known
        raise validation("Transaction request cannot include tables of several accounts or Regions")


def check_no_empty_key(keys: KeySchema, attributes: Item) -> None:
    """Check that no key attribute is empty. Raises `ApiError`."""
    for attribute in keys.attributes:
        value = attributes.get(attribute.name)
        if value is not None and attribute.type in value:
            check_key_value(attribute, value)


def without_idle_placeholders(action: Request, expression: str) -> Request:
    """Return an action without its names and values if it lacks this expression. Raises `ApiError` if they are invalid."""
    if expression in action or (_NAMES not in action and _VALUES not in action):
        return action
    check_placeholders({expression: ""}, action.get(_NAMES), action.get(_VALUES))
    return {name: value for name, value in action.items() if name not in (_NAMES, _VALUES)}


# Writing.


class NamedAction(NamedTuple):
    """An action, or the error that makes it impossible, and the name or ARN of its table in the request.

    `failure` returns the error if the action's condition was false. `kind` and `members` are the action as the request has it.
    """

    table: str
    action: Action | ApiError
    failure: Callable[[Written], ApiError]
    kind: str
    members: Request


async def write_items(
    database: Database,
    caller: Caller,
    request: Request,
    actions: Sequence[NamedAction],
    answer: dict[str, Any],
    metrics: str = "",
    capacity: str = "",
) -> bytes:
    """Perform a transaction with the token of the request. Returns `answer` with what the request asks for. Raises `ApiError`.

    A call that repeats the token must have the same actions, and the same options `metrics` and `capacity`.
    """
    token = None
    if "ClientRequestToken" in request:
        content = TokenContent(await _hash_of(actions), metrics[:1], capacity[:1])
        token = Token(*caller, request["ClientRequestToken"], content)
    transacted = await database.transactions.write([each.action for each in actions], token)
    if not transacted.committed:
        _charge_cancelled(actions, transacted)
        results = zip(actions, transacted.results, strict=True)
        raise transaction_canceled([_reason(each, result) for each, result in results])
    consumed = await _charge_committed(actions, transacted)
    if request.get("ReturnConsumedCapacity", "NONE") != "NONE":
        kind: Kind = "Read" if transacted.repeated else "Write"
        _add_capacity(answer, request, _by_table(actions, consumed), kind)
    if request.get("ReturnItemCollectionMetrics") == "SIZE":
        add_if(answer, "ItemCollectionMetrics", _changed_collections(actions, transacted) or None)
    return orjson.dumps(answer)


async def _hash_of(actions: Sequence[NamedAction]) -> bytes:
    """Return a hash of what a transaction does, by which a call that repeats it is recognised.

    The order of attributes does not count, because some SDKs send them in any order. Nor do the options of an action that
    only change the answer.
    """
    digest, pauses = hashlib.sha256(), Pauses()
    for each in actions:
        members = {name: value for name, value in each.members.items() if name not in _ANSWER_OPTIONS}
        text = orjson.dumps((each.kind, members), default=_tree_of, option=orjson.OPT_SORT_KEYS)
        digest.update(text)
        await pauses.after(len(text))
    return digest.digest()[:HASH_SIZE]


def _tree_of(attributes: Attributes) -> Item:
    return attributes.tree


def _reason(action: NamedAction, result: Written | ApiError) -> ApiError | None:
    """Return the error of an action, None if it was possible."""
    if isinstance(result, ApiError):
        return result
    return None if result.condition_met else action.failure(result)


def _done(
    actions: Sequence[NamedAction], transacted: Transacted
) -> Iterator[tuple[str, Table, Put | Update | Delete | Check, Written]]:
    """Yield the table's name in the request, the table, the write and its result, for each action of a committed transaction."""
    for (name, action, _, _, _), result in zip(actions, transacted.results, strict=True):
        assert isinstance(action, Action), "the actions of a committed transaction are possible"
        assert isinstance(result, Written), "a committed transaction has no errors"
        yield name, action.table, action.write, result


async def _charge_committed(actions: Sequence[NamedAction], transacted: Transacted) -> list[ConsumedCapacity]:
    """Charge for a committed transaction, and return what each action consumed. A repeated call only reads."""
    consumed: list[ConsumedCapacity] = []
    for _, table, write, result in _done(actions, transacted):
        if transacted.repeated:
            single = ConsumedCapacity(2 * read_units(max(result.old_size, result.new_size), consistent=True))
            charge_read(table, write.key, single.table)
        else:
            if table.indexes is not None:  # only their units need the items
                await before_decoding(result.old)
                await before_decoding(write.item if isinstance(write, Put) else None)
            single = charge_write(table, write, result, factor=2)
        consumed.append(single)
    return consumed


def _by_table(
    actions: Sequence[NamedAction], consumed: Sequence[ConsumedCapacity]
) -> dict[str, ConsumedCapacity]:
    totals: dict[str, ConsumedCapacity] = {}
    for action, single in zip(actions, consumed, strict=True):
        totals.setdefault(action.table, ConsumedCapacity()).add(single)
    return totals


def _charge_cancelled(actions: Sequence[NamedAction], transacted: Transacted) -> None:
    """Charge for the items that a cancelled transaction has evaluated, unless it was throttled. No index has changed."""
    throttled = any(
        isinstance(each, ApiError) and each.code in THROTTLING_CODES for each in transacted.results
    )
    for (_, action, *_), result in zip(actions, transacted.results, strict=True):
        if isinstance(action, ApiError):
            continue
        table, key = action.table, action.write.key
        if isinstance(result, ApiError):
            charge_refusal(table, result, (key,), writes=True)
        elif not throttled:
            units = 2 * write_units(max(result.old_size, result.new_size))
            charge(item_charge(table, WRITE_UNITS, (key,), (units,)))


def _changed_collections(
    actions: Sequence[NamedAction], transacted: Transacted
) -> dict[str, list[dict[str, Any]]]:
    """Return the ItemCollectionMetrics of a committed transaction, by table."""
    changed: dict[str, tuple[Table, list[tuple[Item, Written]]]] = {}
    for name, table, write, result in _done(actions, transacted):
        changed.setdefault(name, (table, []))[1].append((decode_key(table.spec.keys, write.key), result))
    metrics = {name: collections_metrics(table, writes) for name, (table, writes) in changed.items()}
    return {name: each for name, each in metrics.items() if each}


def _add_capacity(
    answer: dict[str, Any],
    request: Request,
    consumed: Mapping[str, ConsumedCapacity],
    kind: Kind,
) -> None:
    requested = request["ReturnConsumedCapacity"]
    answer["ConsumedCapacity"] = [units.render(name, requested, kind) for name, units in consumed.items()]


# Reading.


class NamedItem(NamedTuple):
    """An item to read: the name or ARN of its table in the request, and its table and key, or the error of the key."""

    table: str
    item: tuple[Table, bytes] | ApiError


async def read_items(database: Database, items: Sequence[NamedItem]) -> Sequence[StoredItem | None]:
    """Read items at one moment. Raises `ApiError`."""
    possible = [each.item for each in items if not isinstance(each.item, ApiError)]
    if len(possible) < len(items):
        raise transaction_canceled([each.item if isinstance(each.item, ApiError) else None for each in items])
    found = await database.transactions.read(possible)
    stored = [each for each in found if not isinstance(each, ApiError)]
    _charge_reads(possible, found)
    if len(stored) < len(found):
        raise transaction_canceled([each if isinstance(each, ApiError) else None for each in found])
    if sum(each.size for each in stored if each is not None) > TRANSACTION_SIZE_MAX:
        raise transaction_too_large()
    return stored


def _charge_reads(
    items: Sequence[tuple[Table, bytes]], found: Sequence[StoredItem | ApiError | None]
) -> None:
    throttled = any(isinstance(each, ApiError) and each.code in THROTTLING_CODES for each in found)
    for (table, key), stored in zip(items, found, strict=True):
        if isinstance(stored, ApiError):
            charge_refusal(table, stored, (key,), writes=False)
        elif not throttled:
            charge_read(table, key, _units_of_read(stored))


def _units_of_read(stored: StoredItem | None) -> float:
    return 2 * read_units(0 if stored is None else stored.size, consistent=True)


def answer_of_reads(
    request: Request,
    items: Sequence[NamedItem],
    stored: Sequence[StoredItem | None],
    responses: Sequence[Item | orjson.Fragment | None],
) -> bytes:
    """Return the answer of a transaction that reads. `responses` has the requested attributes of each item."""
    answer: dict[str, Any] = {"Responses": [{} if item is None else {"Item": item} for item in responses]}
    if request.get("ReturnConsumedCapacity", "NONE") != "NONE":
        consumed: dict[str, ConsumedCapacity] = {}
        for each, found in zip(items, stored, strict=True):
            consumed.setdefault(each.table, ConsumedCapacity()).table += _units_of_read(found)
        _add_capacity(answer, request, consumed, "Read")
    return orjson.dumps(answer)
