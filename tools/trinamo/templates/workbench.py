"""Data models of NoSQL Workbench: tables, their global indexes and auto scaling, and the items of tables and of their facets."""

from collections.abc import Mapping
from typing import Any, Final

from trinamo.server.init.source import Source
from trinamo.server.init.unknown import Setting
from trinamo.templates.accounting import Watched, unwatched
from trinamo.templates.api_files import add_items
from trinamo.templates.misspellings import OF_WORKBENCH, Misdeclared
from trinamo.templates.reading import Reading, Request, members
from trinamo.templates.scaling import add_target_tracking
from trinamo.templates.settings import key_schema, typed

_TYPES: Final = {"S", "N", "B", "SS", "NS", "BS", "M", "L", "BOOL", "NULL"}
_ONLY_FOR_THE_EDITOR: Final = (
    *("ModelName", "ModelMetadata", "ModelSchemaVersion", "NonKeyAttributes", "DataAccess"),
    *("SampleDataFormats", "FacetName", "KeyAttributeAlias", "AccessPatterns", "Description"),
)
_IRRELEVANT: Final = (*_ONLY_FOR_THE_EDITOR, "ServiceRole", "AttributeType")  # a type may lack its name


def read_model(reading: Reading, source: Source, tree: Request) -> None:
    """Read all tables of a model."""
    with reading.accounted(tree, source, "", _ONLY_FOR_THE_EDITOR) as model:
        for number, table in enumerate(model.whole("DataModel")):
            read_modelled_table(reading, source.at("DataModel", number), table)


def read_modelled_table(reading: Reading, source: Source, written: Request) -> None:
    """Read one table of a model."""
    for name in ("TableName", "KeyAttributes"):
        if not members(written, source).get(name):
            raise ValueError(f"{source}: this table has no {name}")
    with reading.accounted(
        written, source, f"table {written['TableName']}", _IRRELEVANT, vocabulary=OF_WORKBENCH
    ) as table:
        _read_table(reading, source, table)


def _read_table(reading: Reading, source: Source, table: Watched) -> None:
    name, region = table["TableName"], reading.region()
    types: dict[str, str] = {}
    is_on_demand = table.get("BillingMode") == "PAY_PER_REQUEST"

    def units(holder: Watched, index: str) -> Request:
        settings = holder.get("ProvisionedCapacitySettings") or {}
        capacity = settings.get("ProvisionedThroughput")
        if is_on_demand or not capacity:  # the editor keeps the settings of the other mode
            unwatched(settings)
            return {}
        _read_scaling(reading, source.at("ProvisionedCapacitySettings"), region, (name, index), settings)
        return {"ProvisionedThroughput": unwatched(capacity)}

    of_table = units(table, "")
    request = {
        "TableName": name,
        "KeySchema": _keys(source, table, types),
        **(of_table or {"BillingMode": "PAY_PER_REQUEST"}),
    }
    for index in table.get("GlobalSecondaryIndexes") or ():
        projection = {member: value for member, value in (index.whole("Projection") or {}).items() if value}
        request.setdefault("GlobalSecondaryIndexes", []).append(
            {
                "IndexName": index["IndexName"],
                "KeySchema": _keys(source, index, types),
                "Projection": projection or {"ProjectionType": "ALL"},
                **(of_table and (units(index, index["IndexName"]) or of_table)),
            }
        )
    request["AttributeDefinitions"] = [
        {"AttributeName": attribute, "AttributeType": code} for attribute, code in types.items()
    ]
    reading.add_table(source, typed(request), region)
    facets = ((source.at("TableFacets", at), each) for at, each in enumerate(table.get("TableFacets") or ()))
    for place, holder in ((source, table), *facets):
        rows = holder.whole("TableData") or []
        items = list(map(typed_item, rows)) if isinstance(rows, list) else rows
        add_items(reading, place.at("TableData"), name, items)


def _read_scaling(
    reading: Reading, source: Source, region: str | None, target: tuple[str, str], settings: Mapping[str, Any]
) -> None:
    for kind in ("Read", "Write"):
        with reading.about(target[0]), reading.optional("this auto scaling", Setting.SCALING, only_adds=True):
            if scaled := members(settings.get(f"AutoScaling{kind}"), source):
                limits = members(scaled.get("ScalableTargetRequest"), source)
                tracking = members(unwatched(scaled.get("ScalingPolicyConfiguration")), source)
                add_target_tracking(reading, source, region, (*target, kind), limits, tracking)


def _keys(source: Source, keyed: Mapping[str, Any], types: dict[str, str]) -> list[Request]:
    """Return the KeySchema of a table or index, and add the types of its attributes to `types`."""

    def names(key: Any) -> list[str]:
        attributes = [
            each for each in (key if isinstance(key, list) else [key]) if each and each.get("AttributeName")
        ]
        for each in attributes:
            name, code = each["AttributeName"], each["AttributeType"]
            if types.setdefault(name, code) != code:
                raise Misdeclared(
                    f"{source}: the attribute {name} has the types {types[name]} and {code}: give it one type in all keys"
                )
        return [each["AttributeName"] for each in attributes]

    keys = keyed["KeyAttributes"]
    return key_schema(names(keys["PartitionKey"]), names(keys.get("SortKey")))


def typed_item(item: Any) -> Any:
    """Return an item of a model in DynamoDB JSON. The editor saves maps and lists as they were typed, often as plain JSON."""
    return (
        {name: _with_typed_content(value) for name, value in item.items()} if isinstance(item, dict) else item
    )


def _with_typed_content(value: Any) -> Any:
    match value:
        case {"M": dict(content)} if len(value) == 1:
            return {"M": {name: _typed_value(each) for name, each in content.items()}}
        case {"L": list(content)} if len(value) == 1:
            return {"L": [_typed_value(each) for each in content]}
    return value


def _typed_value(value: Any) -> Any:
    match value:
        case dict() if len(value) == 1 and value.keys() <= _TYPES:
            return _with_typed_content(value)
        case dict() | list():
            return _with_typed_content({"M" if isinstance(value, dict) else "L": value})
        case None:
            return {"NULL": True}
        case bool():
            return {"BOOL": value}
    # `trinamo import` reads a number as a subclass of str, to keep its digits.
    return {"S": value} if type(value) is str else {"N": str(value)}
