"""Data models of NoSQL Workbench: tables, their global indexes, and the items of tables and of their facets."""

from typing import Any

from trinamo.server.init.source import Source
from trinamo.templates.api_files import add_items
from trinamo.templates.reading import Reading, Request
from trinamo.templates.settings import key_schema, typed


def read_model(reading: Reading, source: Source, tree: Request) -> None:
    """Read all tables of a model."""
    for number, table in enumerate(tree["DataModel"]):
        read_modelled_table(reading, source.at("DataModel", number), table)


def read_modelled_table(reading: Reading, source: Source, table: Request) -> None:
    """Read one table of a model."""
    types: dict[str, str] = {}
    capacity = (table.get("ProvisionedCapacitySettings") or {}).get("ProvisionedThroughput")
    provisioned = capacity and table.get("BillingMode") != "PAY_PER_REQUEST"
    units = {"ProvisionedThroughput": capacity} if provisioned else {}
    request = {
        "TableName": table["TableName"],
        "KeySchema": _keys(table, types),
        **(units or {"BillingMode": "PAY_PER_REQUEST"}),
    }
    for index in table.get("GlobalSecondaryIndexes") or ():
        projection = {name: value for name, value in (index.get("Projection") or {}).items() if value}
        request.setdefault("GlobalSecondaryIndexes", []).append(
            {
                "IndexName": index["IndexName"],
                "KeySchema": _keys(index, types),
                "Projection": projection or {"ProjectionType": "ALL"},
                **units,
            }
        )
    request["AttributeDefinitions"] = [
        {"AttributeName": name, "AttributeType": code} for name, code in types.items()
    ]
    reading.add_table(source, typed(request), reading.region())
    for holder in (table, *(table.get("TableFacets") or ())):
        add_items(reading, source, table["TableName"], holder.get("TableData") or [])


def _keys(keyed: Request, types: dict[str, str]) -> list[Request]:
    """Return the KeySchema of a table or index, and add the types of its attributes to `types`."""

    def names(key: Any) -> list[str]:
        attributes = [
            each for each in (key if isinstance(key, list) else [key]) if each and each.get("AttributeName")
        ]
        for each in attributes:
            types.setdefault(each["AttributeName"], each["AttributeType"])
        return [each["AttributeName"] for each in attributes]

    keys = keyed["KeyAttributes"]
    return key_schema(names(keys["PartitionKey"]), names(keys.get("SortKey")))
