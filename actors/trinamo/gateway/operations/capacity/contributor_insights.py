"""UpdateContributorInsights, DescribeContributorInsights and ListContributorInsights.

The setting of a table or global index is stored and returned. It has no effect here: there is no CloudWatch with the
rules that a description names. `trinamo usage` shows the most used keys of every table.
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
from trinamo.model.requests.errors import index_not_found, table_not_found, validation
from trinamo.model.requests.scalar_shapes import Integer, String, TableName
from trinamo.model.requests.shapes import Member, Request, Structure
from trinamo.model.tables.specs import ContributorInsights, TableSpec, TableStatus, table_address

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

    address, changed = table_address(request["TableName"], *caller), False
    found = await database.tables.find(address)
    if found is not None and found.status is TableStatus.CREATING and found.restore is None:
        raise validation("TableStatus must be ACTIVE to change ContributorInsights")

    def change(spec: TableSpec, now: float) -> TableSpec:
        nonlocal changed
        _check_index(spec, index)
        old = _setting(spec, index)
        if not enabled and old and old.enabled and 0 <= now - old.changed_at < _change_s(database):
            raise validation(
                "Table or Index is not in a valid state to update Key Access Insights:"
                " ContributorInsights Status must be ENABLED or FAILED to perform DISABLE operation."
            )
        mode = request.get("ContributorInsightsMode", _MODES[0] if enabled or old is None else old.mode)
        active_mode = old.mode if old is not None and old.enabled else None
        changed = active_mode != (mode if enabled else None)
        if not changed:
            return spec
        others = [each for each in spec.insights if each.index != index]
        return attrs.evolve(spec, insights=(*others, ContributorInsights(index, enabled, mode, now)))

    table = await database.tables.change_settings(address, change)
    if not changed:
        return orjson.dumps(_summary(address.name, table, index, change_s=_change_s(database)))
    status = "ENABLING" if enabled else "DISABLING"
    return orjson.dumps({**_summary(address.name, table, index), "ContributorInsightsStatus": status})


async def _describe(database: Database, caller: Caller, request: Request) -> bytes:
    table, index = await _find(database, request["TableName"], caller), request.get("IndexName")
    _check_index(table.spec, index)
    name = table_address(request["TableName"], *caller).name
    answer = _summary(name, table, index, change_s=_change_s(database))
    setting = _setting(table.spec, index)
    if setting is not None:
        answer["LastUpdateDateTime"] = setting.changed_at
        if answer["ContributorInsightsStatus"] == "ENABLED":
            answer["ContributorInsightsRuleList"] = _rules(table.spec, setting)
    return orjson.dumps(answer)


def _rules(spec: TableSpec, setting: ContributorInsights) -> list[str]:
    """Return the names of the rules: for partition keys and whole keys, by consumption and by throttling."""
    index = next((each for each in spec.global_indexes if each.name == setting.index), None)
    has_sort_key = spec.keys.sort is not None if index is None else bool(index.sort)
    subject = spec.name if index is None else f"{spec.name}-{index.name}"
    return [
        f"DynamoDBContributorInsights-{key}{measure}-{subject}-{round(setting.changed_at * 1000)}"
        for key in (("PK", "SK") if has_sort_key else ("PK",))
        for measure in ("T" if setting.mode == "THROTTLED_KEYS" else "CT")
    ]


async def _list(database: Database, caller: Caller, request: Request) -> bytes:
    """Return the settings of one table or of all, with those of the global indexes, in the order of their names.

    Those that are DISABLED are left out. A page looks at a limited number of tables, so it may be empty and not the last.
    """
    count_max = request.get("MaxResults", PAGE_MAX)
    table_name, _, index_name = (key_of(request.get("NextToken")) or "").partition("/")
    after = table_name, index_name
    page: list[tuple[str, dict[str, Any]]] = []
    names = await _table_names(database, caller, request, table_name)
    for name in names:
        address = table_address(name, *caller)
        table = await database.tables.find(address)
        if table is None:
            continue  # it was deleted meanwhile
        for index in [None, *sorted(each.name for each in table.spec.global_indexes)]:
            summary = _summary(address.name, table, index, change_s=_change_s(database))
            if (name, index or "") > after and summary["ContributorInsightsStatus"] != "DISABLED":
                page.append((f"{name}/{index or ''}", summary))
        if len(page) > count_max:
            break
    answer: dict[str, Any] = {"ContributorInsightsSummaries": [summary for _, summary in page[:count_max]]}
    if len(page) > count_max:
        answer["NextToken"] = page_token(page[count_max - 1][0])
    elif len(names) > PAGE_MAX:
        answer["NextToken"] = page_token(f"{names[-1]}/~")  # after the name of any index
    return orjson.dumps(answer)


async def _table_names(database: Database, caller: Caller, request: Request, first: str) -> Sequence[str]:
    """Return the table of a request, or `first` and the next names."""
    if "TableName" in request:
        await _find(database, request["TableName"], caller)
        return [request["TableName"]]
    return [first, *await database.tables.list_names(*caller, first, PAGE_MAX)]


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


def _summary(name: str, table: Table, index: str | None, change_s: float = 0) -> dict[str, Any]:
    """Return the summary of a setting, which takes `change_s` to change. The table's `name` may be an alias."""
    setting = _setting(table.spec, index)
    summary: dict[str, Any] = {"TableName": name}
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
