"""Programs that use classes in ways that no feature was written for. `comparison.py` runs them with two clients.

    python programs.py URL

It prints the client's file, and each program's result and stored items, as JSON. It may use only the last release's API.
"""

import asyncio
import json
import sys
import uuid
from dataclasses import dataclass, field, replace
from datetime import UTC, datetime
from decimal import Decimal
from typing import Annotated, Literal

import attrs
from pydantic import AfterValidator, BaseModel, BeforeValidator, Field, PlainSerializer, field_validator

from trinamo import client
from trinamo.client import Add, Attr, Delete, Index, Key, Set

KEY = {"pk": "SHIP#1"}
TEMPLATE = {"pk": "SHIP#{id}"}
PORTS = {"ports": {"gpk": "PORT#{port}"}}
DAWN = datetime(2041, 3, 2, 6, tzinfo=UTC)
Upper = Annotated[str, AfterValidator(str.upper)]
PROGRAMS = []


def program(function):
    PROGRAMS.append(function)
    return function


def holder(hint, **namespace):
    return type("Ship", (BaseModel,), {"__annotations__": {"it": hint}, **namespace})


@program
async def a_view_shortens_a_new_value(table):
    return await table.update(
        KEY, Set("it", "Queen Mary"), into=holder(Annotated[str, AfterValidator(lambda text: text[:5])])
    )


@program
async def a_view_serializes_the_key(table):
    class View(BaseModel):
        pk: Annotated[str, PlainSerializer(str.lower)]

    await table.put(KEY)
    return await table.get(KEY, into=View), await table.query(Key("pk") == "SHIP#1", into=View).all()


@program
async def a_view_formats_a_number(table):
    view = holder(Annotated[int, PlainSerializer(lambda tons: f"{tons} t")])
    await table.put({**KEY, "it": 70})
    return await table.scan(filter=Attr("it") > 9, into=view).all()


@program
async def a_class_rejects_a_new_value(table):
    return await table.update(KEY, Set("it", "sunk"), into=holder(Literal["afloat"]))


@program
async def the_old_class_rejects_a_new_value(table):
    await table.put({**KEY, "it": "afloat"})
    return await table.update(KEY, Set("it", "sunk"), returning="old", into=holder(Literal["afloat"]))


@program
async def a_serializer_scales_a_number(table):
    cls = holder(Annotated[int, PlainSerializer(lambda tons: tons * 1000)])
    await table.batch_put([{"pk": "a", "it": 5}, {"pk": "b", "it": 5000}])
    return await table.scan(filter=Attr("it") == 5, into=cls).all()


@program
async def a_validator_reads_what_the_serializer_writes(table):
    read = BeforeValidator(lambda it: it.removesuffix(" t") if isinstance(it, str) else it)
    cls = holder(Annotated[int, read, PlainSerializer(lambda tons: f"{tons} t")])
    await table.update(KEY, Set("it", 7), into=cls)
    return await table.scan(filter=Attr("it") == 7, into=cls).all()


@program
async def a_put_has_a_condition_in_a_form_that_its_class_cannot_read(table):
    class Log(BaseModel):
        pk: str
        at: Annotated[datetime, PlainSerializer(lambda at: f"{at:%d %B}")]

    await table.put(Log(pk="a", at=DAWN))
    return await table.put(Log(pk="a", at=DAWN), condition=Attr("at") == DAWN)


@program
async def a_changed_element_is_deleted(table):
    cls = holder(set[Upper])
    await table.update(KEY, Add("it", {"uk", "NO"}), into=cls)
    return sorted((await table.update(KEY, Delete("it", {"uk"}), into=cls)).it)


@program
async def a_value_that_other_code_stored_is_found(table):
    await table.put({**KEY, "it": "uk"})
    return await table.scan(filter=Attr("it").is_in(["uk", "no"]), into=holder(Upper)).all()


@program
async def a_converter_rounds(table):
    @attrs.frozen
    class Ship:
        it: Decimal = attrs.field(converter=lambda value: round(Decimal(value), 1))

    return await table.update(KEY, Set("it", Decimal("2.26")), into=Ship)


@dataclass
class Berth:
    id: str
    name: str
    port: str = ""
    token: str = field(init=False)
    version: int = 0

    def __post_init__(self):
        self.port = self.name[:3]
        self.token = "t"


@program
async def a_derived_field_without_a_version(table):
    berths = table.entity(Berth, key=TEMPLATE, indexes=PORTS)
    return await berths.update(await berths.put(Berth("1", "Oslo")), Set("name", "Kiel"))


@program
async def a_derived_field_with_a_version(table):
    berths = table.entity(Berth, key=TEMPLATE, indexes=PORTS, version="version")
    return await berths.update(await berths.put(Berth("1", "Oslo")), Set("name", "Kiel"))


class Load(BaseModel):
    id: str
    tons: int = Field(0, ge=0)
    limit: int = 10

    @field_validator("limit")
    @classmethod
    def covers(cls, limit, info):
        assert limit >= info.data.get("tons", 0)
        return limit


@program
async def a_condition_guards_a_sum(table):
    loads = table.entity(Load, key=TEMPLATE)
    return await loads.update(await loads.put(Load(id="1")), Add("tons", -1), condition=Attr("tons") > 0)


@program
async def a_condition_guards_a_value(table):
    loads = table.entity(Load, key=TEMPLATE)
    return await loads.update(await loads.put(Load(id="1")), Set("tons", 20), condition=Attr("limit") >= 20)


@program
async def an_object_serves_only_as_a_key(table):
    loads = table.entity(Load, key=TEMPLATE)
    await loads.put(Load(id="1", limit=50))
    async with table.client.transaction() as transaction:
        transaction.update(loads, Load(id="1"), Set("tons", 15))
    return await loads.update(Load(id="1"), Set("tons", 20))


@program
async def an_override_hides_a_field(table):
    class Crew(BaseModel):
        pk: str
        pin: str = ""

        def model_dump(self, **options):
            return super().model_dump(exclude={"pin"}, **options)

    return await table.put(Crew(pk="a", pin="1"))


@dataclass
class Ferry:
    id: str
    port: str = "Kiel"
    seats: int = 0


async def partial_ferry(table):
    ferries = table.entity(Ferry, key=TEMPLATE, indexes=PORTS)
    await ferries.put(Ferry("ferry", "Oslo", 300))
    return ferries, await ferries.index("ports", partial=True).query(port="Oslo").first()


@program
async def a_copy_of_a_partial_object(table):
    ferries, partial = await partial_ferry(table)
    return await ferries.put(replace(partial))


@program
async def a_changed_copy_of_a_partial_object(table):
    ferries, partial = await partial_ferry(table)
    return await ferries.put(replace(partial, port="Riga"))


@program
async def a_key_of_a_partial_object_is_passed_on(table):
    ferries, partial = await partial_ferry(table)
    return await ferries.put(Ferry(partial.id))


@program
async def a_nested_default_is_missing(table):
    @dataclass
    class Flag:
        motto: str | None = None

    @dataclass
    class Ship:
        id: str
        flag: Flag

    await table.put({**KEY, "flag": {}})
    report = await table.entity(Ship, key=TEMPLATE).verify()
    return bool(report), report.mismatches


async def outcome(db, function):
    table = db.table(uuid.uuid4().hex)
    await table.create({"pk": "S"}, indexes=[Index("ports", {"gpk": "S"}, "keys")])
    try:
        result = repr(await function(table))
    except Exception as error:  # noqa: BLE001 - it is the result
        result = f"raises {type(error).__name__}"
    items = (await db.scan(TableName=table.name, ConsistentRead=True))["Items"]
    return "\n".join([result, *sorted(json.dumps(item, sort_keys=True) for item in items)])


async def main(url):
    async with client.connect(url) as db:
        outcomes = {each.__name__: await outcome(db, each) for each in PROGRAMS}
    print(json.dumps({"client": client.__file__, "outcomes": outcomes}))


if __name__ == "__main__":
    asyncio.run(main(sys.argv[1]))
