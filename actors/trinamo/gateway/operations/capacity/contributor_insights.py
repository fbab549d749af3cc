"""UpdateContributorInsights, DescribeContributorInsights and ListContributorInsights.

The setting of a table or global index is stored and returned. It has no effect here, since there is no CloudWatch. So a
description lists no rules.
"""

from collections.abc import Sequence
from typing import Any, Final

import attrs
import orjson

from trinamo.gateway.caller import Caller
from trinamo.gateway.database import Database, Table
from trinamo.gateway.operations.common.members import INDEX_NAME
from trinamo.gateway.operations.common.operation import Operation
from trinamo.gateway.operations.common.page_tokens import key_of, page_token
from trinamo.gateway.operations.common.table_names import EXISTING_TABLE_NAME
from trinamo.model.requests.errors import index_not_found, table_not_found
from trinamo.model.requests.scalar_shapes import Integer, String, TableName
from trinamo.model.requests.shapes import Member, Request, Structure
from trinamo.model.tables.specs import ContributorInsights, TableSpec, table_address

PAGE_MAX: Final = 100  # API model: summaries of one ListContributorInsights
CHANGE_S: Final = 1.0
"""How long a setting is ENABLING or DISABLING in realistic mode."""

_MODES: Final = ("ACCESSED_AND_THROTTLED_KEYS", "THROTTLED_KEYS")
UPDATE_SHAPE: Final = Structure(
    "UpdateContributorInsightsInput",
    EXISTING_TABLE_NAME,
    INDEX_NAME,
    Member("ContributorInsightsAction", String(one_of=("ENABLE", "DISABLE")), required=True),
    Member("ContributorInsightsMode", String(one_of=_MODES[::-1])),
)
DESCRIBE_SHAPE: Final = Structure("DescribeContributorInsightsInput", EXISTING_TABLE_NAME, INDEX_NAME)
LIST_SHAPE: Final = Structure(
    "ListContributorInsightsInput",
    Member("TableName", TableName()),
    Member("NextToken", String()),
    Member("MaxResults", Integer(1, PAGE_MAX)),
)


async def _update(database: Database, caller: Caller, request: Request) -> bytes:
    index, enabled = request.get("IndexName"), request["ContributorInsightsAction"] == "ENABLE"

    def change(spec: TableSpec, now: float) -> TableSpec:
        _check_index(spec, index)
        old = _setting(spec, index)
        mode = request.get("ContributorInsightsMode", _MODES[0] if old is None else old.mode)
        others = [each for each in spec.insights if each.index != index]
        return attrs.evolve(spec, insights=(*others, ContributorInsights(index, enabled, mode, now)))

    table = await database.tables.change_settings(table_address(request["TableName"], *caller), change)
    status = "ENABLING" if enabled else "DISABLING"
    return orjson.dumps({**_summary(table, index), "ContributorInsightsStatus": status})


async def _describe(database: Database, caller: Caller, request: Request) -> bytes:
    table, index = await _find(database, request["TableName"], caller), request.get("IndexName")
    _check_index(table.spec, index)
    answer = _summary(table, index, change_s=_change_s(database))
    setting = _setting(table.spec, index)
    if setting is not None:
        answer["LastUpdateDateTime"] = setting.changed_at
    return orjson.dumps(answer)


async def _list(database: Database, caller: Caller, request: Request) -> bytes:
    """Return the settings of one table or of all, with those of the global indexes, in the order of their names."""
    count_max = request.get("MaxResults", PAGE_MAX)
    table_name, _, index_name = (key_of(request.get("NextToken")) or "").partition("/")
    after = table_name, index_name
    page: list[tuple[str, dict[str, Any]]] = []
    for name in await _table_names(database, caller, request, table_name, count_max):
        table = await database.tables.find(table_address(name, *caller))
        if table is None:
            continue  # it was deleted meanwhile
        for index in [None, *sorted(each.name for each in table.spec.global_indexes)]:
            if (name, index or "") > after:
                summary = _summary(table, index, change_s=_change_s(database))
                page.append((f"{name}/{index or ''}", summary))
        if len(page) > count_max:
            break
    answer: dict[str, Any] = {"ContributorInsightsSummaries": [summary for _, summary in page[:count_max]]}
    if len(page) > count_max:
        answer["NextToken"] = page_token(page[count_max - 1][0])
    return orjson.dumps(answer)


async def _table_names(
    database: Database, caller: Caller, request: Request, first: str, count_max: int
) -> Sequence[str]:
    """Return the table of a request, or so many names from `first` on that they fill a page."""
    if "TableName" in request:
        await _find(database, request["TableName"], caller)
        return [request["TableName"]]
    return [first, *await database.tables.list_names(*caller, first, count_max + 1)]


async def _find(database: Database, name: str, caller: Caller) -> Table:
    address = table_address(name, *caller)
    table = await database.tables.find(address)
    if table is None:
        raise table_not_found(address.name)
    return table


def _check_index(spec: TableSpec, index: str | None) -> None:
    if index is not None and index not in [each.name for each in spec.global_indexes]:
        raise index_not_found(index)


def _change_s(database: Database) -> float:
    return 0 if database.tables.settled else CHANGE_S


def _setting(spec: TableSpec, index: str | None) -> ContributorInsights | None:
    return next((each for each in spec.insights if each.index == index), None)


def _summary(table: Table, index: str | None, change_s: float = 0) -> dict[str, Any]:
    """Return the summary of a setting, which takes `change_s` to change."""
    setting = _setting(table.spec, index)
    summary: dict[str, Any] = {"TableName": table.spec.name}
    if index is not None:
        summary["IndexName"] = index
    if setting is None:
        return {**summary, "ContributorInsightsStatus": "DISABLED"}
    changing = table.as_of < setting.changed_at + change_s
    verb = "ENABL" if setting.enabled else "DISABL"
    summary["ContributorInsightsStatus"] = verb + ("ING" if changing else "ED")
    return {**summary, "ContributorInsightsMode": setting.mode}


UPDATE_CONTRIBUTOR_INSIGHTS: Final = Operation("UpdateContributorInsights", UPDATE_SHAPE, _update)
DESCRIBE_CONTRIBUTOR_INSIGHTS: Final = Operation("DescribeContributorInsights", DESCRIBE_SHAPE, _describe)
LIST_CONTRIBUTOR_INSIGHTS: Final = Operation("ListContributorInsights", LIST_SHAPE, _list)
