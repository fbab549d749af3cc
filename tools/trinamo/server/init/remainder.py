"""What an interrupted load has left to do. The remainder changes no item and no setting that the table has."""

import base64
import hashlib
from collections.abc import Collection, Sequence
from contextlib import suppress
from copy import deepcopy
from typing import Any, Final

import attrs

from trinamo.model.requests.operations import AUTO_SCALING, service_of
from trinamo.model.values.numbers import NumberError, canonical
from trinamo.server.init.loader import InitialLoader
from trinamo.server.init.origins import Shape
from trinamo.server.init.project_file import RecordedTable
from trinamo.server.init.state import STREAM, TableState, read_state
from trinamo.server.init.tables import InitialTable, Request

_TTL: Final = "UpdateTimeToLive"


def can_complete(table: InitialTable, described: Request) -> bool:
    """Whether items for the declared table fit the keys of the stored one."""
    stored = {each["AttributeName"]: each["AttributeType"] for each in described["AttributeDefinitions"]}
    try:
        declared = {
            each["AttributeName"]: each["AttributeType"] for each in table.creation["AttributeDefinitions"]
        }
    except KeyError, TypeError:
        return False
    has_same_types = all(declared[name] == stored[name] for name in declared.keys() & stored.keys())
    return has_same_types and Shape.of(table.creation).keys == Shape.of(described).keys


async def remainder(
    loader: InitialLoader, table: InitialTable, recorded: RecordedTable, now: float
) -> InitialTable:
    """Return a table with only the items, settings and replicas that it still lacks. Raises `ApiError`."""
    state = await read_state(loader.ask, table.name, loader.region)
    keys = Shape.of(state.described).keys
    done = recorded.written | await stored_keys(loader, state.described)
    items = [item for item in table.items if _digest(item, keys) not in done]
    was_used = recorded.created_at is not None
    updates = []
    for operation, request in table.updates:
        if not _is_missing(operation, request, state, was_used=was_used):
            continue
        if operation == _TTL and was_used and await _has_expired_items(loader, state, request, now):
            continue  # the review names this difference, with its loss
        updates.append((operation, request))
    present = state.replica_regions(loader.region)
    others = [each for each in table.replicas.others if each.region not in present or not was_used]
    return attrs.evolve(
        table, items=items, updates=updates, replicas=attrs.evolve(table.replicas, others=others)
    )


def _is_missing(operation: str, request: Request, state: TableState, *, was_used: bool) -> bool:
    if service_of(operation) == AUTO_SCALING:  # it takes several requests, and each can be repeated
        return not (was_used and state.scaling)
    if request.get("ResourceArn") == STREAM:
        settings: Collection[str] = (state.tags if operation == "TagResource" else state.policies).get(
            STREAM, ()
        )
        return state.stream_view is not None and not settings
    if operation == "UpdateContributorInsights":
        index = request.get("IndexName", "")
        return index in ("", *Shape.of(state.described).indexes) and index not in state.insights
    return not {_TTL: state.expiry, "UpdateContinuousBackups": state.recovery_days}.get(operation)


async def _has_expired_items(loader: InitialLoader, state: TableState, enabling: Request, now: float) -> bool:
    match enabling["TimeToLiveSpecification"]:
        case {"AttributeName": str(name)}:
            expired = {name: {"ComparisonOperator": "LE", "AttributeValueList": [{"N": f"{now:.0f}"}]}}
            return bool(await stored_keys(loader, state.described, ScanFilter=expired))
    return False  # UpdateTimeToLive has the message


async def stored_keys(loader: InitialLoader, described: Request, **more: Any) -> frozenset[str]:
    """Return a digest of each key in a table. `more` are members of the Scan. Raises `ApiError`."""
    keys, found = Shape.of(described).keys, set[str]()
    request = {
        "TableName": described["TableName"],
        "ConsistentRead": True,
        "AttributesToGet": list(keys),
        **more,
    }
    while True:
        page = await loader.ask("Scan", deepcopy(request))
        found.update(_digest(item, keys) for item in page["Items"])
        if "LastEvaluatedKey" not in page:
            return frozenset(found)
        request["ExclusiveStartKey"] = page["LastEvaluatedKey"]


def _digest(item: Request, keys: Sequence[str]) -> str:
    values = ascii([_canonical(item.get(name)) for name in keys])
    return hashlib.blake2b(values.encode(), digest_size=12).hexdigest()


def _canonical(value: Any) -> Any:
    """Return a key's value in one spelling. An invalid value stays as it is, and BatchWriteItem rejects it."""
    with suppress(NumberError, ValueError):
        match value:
            case {"S": str(text)}:
                return "S", text
            case {"N": str() | int() | float() as number}:
                return "N", canonical(str(number))
            case {"B": str(encoded)}:
                return "B", base64.b64decode(encoded)
            case {"B": bytes(raw)}:
                return "B", raw
    return value
