"""Copies between a Trinamo and the stand-in for Alternator, in both directions and in virtual time."""

import itertools
from contextlib import asynccontextmanager

import pytest
import trio

from trinamo.client import connect
from trinamo.client.calls.pace import Pace
from trinamo.copying.definitions import find_table
from trinamo.copying.table_copy import CopyPlan, TableCopy
from upstream.alternator import alternator
from upstream.alternator_vectors import NEAR, NEAR_ON_AWS
from upstream.engines import key, puts, table
from upstream.relay import relayed

STREAM = {"StreamSpecification": {"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"}}
PARCELS = {"TableName": "parcels"}


def units(count):
    return {"ProvisionedThroughput": {"ReadCapacityUnits": count, "WriteCapacityUnits": count}}


def tags(**given):
    return [{"Key": name, "Value": value} for name, value in given.items()]


INDEX = {
    "IndexName": "by-id",
    "KeySchema": table("")["KeySchema"],
    "Projection": {"ProjectionType": "KEYS_ONLY"},
}
PROVISIONED = {"BillingMode": "PROVISIONED", **units(7), "GlobalSecondaryIndexes": [INDEX | units(3)]}


class Sides:
    def __init__(self, source, target, clients):
        self.source, self.target, self._clients = source, target, clients
        self.warnings = []

    async def open(self, *, follow=False):
        source, target = self._clients
        plan = CopyPlan(target, Pace(target.environment), 2, follow, self.warnings.append)
        return await TableCopy.open(await find_table(source, "parcels"), "parcels", plan, {})

    async def described(self):
        return (await self.target.ask("DescribeTable", PARCELS))["Table"]

    async def tags(self):
        request = {"ResourceArn": (await self.described())["TableArn"]}
        return (await self.target.ask("ListTagsOfResource", request))["Tags"]


@asynccontextmanager
async def copying(direction, **settings):
    async with alternator(shards=2) as other, relayed() as ours:
        source, target = (other, ours) if direction == "from" else (ours, other)
        await source.ask("CreateTable", table("parcels", **settings))
        async with connect(source.url) as reading, connect(target.url) as writing:
            yield Sides(source, target, (reading, writing))


async def test_a_provisioned_table_with_a_disabled_stream_comes_from_alternator(autojump_clock):
    async with copying("from", **PROVISIONED, **STREAM, Tags=tags(depot="north")) as sides:
        await sides.source.ask("UpdateTable", {**PARCELS, "StreamSpecification": {"StreamEnabled": False}})
        await sides.source.ask("BatchWriteItem", puts("parcels", 30))
        copy = await sides.open()
        await copy.scan()
        verdict = await copy.verify(repair=False)
        assert (verdict.items, verdict.differing) == (30, 0)
        [index] = (await sides.described())["GlobalSecondaryIndexes"]
        assert index["ProvisionedThroughput"]["ReadCapacityUnits"] == 7
        assert await sides.tags() == tags(depot="north")
        assert sides.warnings == [
            "the source describes no throughput for by-id; each such GSI gets the throughput of parcels"
        ]


@pytest.mark.slow
async def test_a_copy_to_alternator_names_only_what_is_lost(autojump_clock):
    settings = {"SSESpecification": {"Enabled": True}, "DeletionProtectionEnabled": True}
    async with copying("to", **PROVISIONED, **settings, Tags=tags(depot="north", owner="a@b")) as sides:
        await sides.source.ask("BatchWriteItem", puts("parcels", 3))
        copy = await sides.open()
        await copy.scan()
        assert (await copy.verify(repair=False)).differing == 0
        assert await sides.tags() == tags(depot="north")
        lost = [each.partition("source: ")[2].partition(" (")[0] for each in sides.warnings]
        assert lost == ["DeletionProtectionEnabled", "SSESpecification", "tags owner"]


@pytest.mark.slow
@pytest.mark.parametrize("direction", ["from", "to"])
async def test_an_existing_target_keeps_its_tags_and_new_ones_are_named(autojump_clock, direction):
    async with copying(direction, Tags=tags(depot="north", stage="test", team="vans")) as sides:
        await sides.target.ask("CreateTable", table("parcels", Tags=tags(stage="live", team="vans")))
        await sides.open()
        assert sorted(await sides.tags(), key=str) == tags(depot="north", stage="live", team="vans")
        assert sides.warnings == [
            "parcels in the target keeps its tag stage=live; the source has stage=test",
            "parcels in the target gets these tags of the source: depot=north",
        ]


@pytest.mark.slow
async def test_a_target_that_another_creates_at_the_same_moment_keeps_its_tags(autojump_clock):
    async def lose_the_race(request):
        await sides.target.ask("CreateTable", table("parcels", Tags=tags(stage="live")))
        return await sides.target.ask("CreateTable", request)

    async with copying("to", Tags=tags(depot="north", stage="test")) as sides:
        sides.target.on("CreateTable", lose_the_race)
        await sides.open()
        assert sorted(await sides.tags(), key=str) == tags(depot="north", stage="live")
        assert len(sides.warnings) == 2


@pytest.mark.slow
@pytest.mark.parametrize(("direction", "index"), [("from", NEAR), ("to", NEAR_ON_AWS)])
async def test_a_vector_index_of_the_other_api_is_named_and_the_items_are_copied(
    autojump_clock, direction, index
):
    async with copying(direction, VectorIndexes=[index]) as sides:
        await sides.source.ask("PutItem", {**PARCELS, "Item": key() | {"spot": {"L": [{"N": "1"}]}}})
        await (await sides.open()).scan()
        assert await sides.target.ids("parcels") == ["a"]
        assert sides.warnings == ["parcels in the target lacks a setting of the source: the index near"]


async def test_a_target_whose_tags_cannot_be_read_gets_none(autojump_clock):
    async with copying("from", Tags=tags(stage="test")) as sides:
        await sides.target.ask("CreateTable", table("parcels", Tags=tags(stage="live")))
        sides.target.reject("ListTagsOfResource", "AccessDeniedException")
        await sides.open()
        assert await sides.tags() == tags(stage="live")
        assert "own tags cannot be read" in sides.warnings[0]


@pytest.mark.slow
async def test_a_copy_follows_late_changes_until_it_is_verified(autojump_clock):
    async with copying("from", **STREAM) as sides:
        await sides.source.ask("BatchWriteItem", puts("parcels", 2))
        copy = await sides.open(follow=True)
        await copy.scan()
        await sides.source.ask("DeleteItem", {**PARCELS, "Key": key("i0")})
        await trio.sleep(6)  # so the second verification comes before the last change
        await sides.source.ask("PutItem", {**PARCELS, "Item": key("last")})
        await copy.follow(lambda: True)
        verdict = await copy.verify(repair=False)
        assert verdict.differing == 2
        with trio.fail_after(60):  # it does not wait for the limit
            assert (await copy.follow_late_changes(verdict, 3600, repair=False)).differing == 0
        assert await sides.target.ids("parcels") == ["i1", "last"]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("late", "scans"), [(0, 0), (1, 4)]
)  # a verification is two passes over two segments
async def test_tables_that_can_never_match_are_given_up_and_only_scanned_again_after_a_change(
    autojump_clock, late, scans
):
    async with copying("from", **STREAM) as sides:
        copy = await sides.open(follow=True)
        await sides.target.ask("PutItem", {**PARCELS, "Item": key("stray")})
        await sides.source.ask("BatchWriteItem", puts("parcels", late))
        verdict, began = await copy.verify(repair=False), trio.current_time()
        sides.source.clear()
        with trio.fail_after(60):
            verdict = await copy.follow_late_changes(verdict, 15, repair=False)
        assert trio.current_time() - began >= 15
        assert (verdict.differing, verdict.examples) == (1, [key("stray")])
        assert sides.source.count("Scan") == scans


@pytest.mark.slow
async def test_a_writer_that_never_stops_does_not_keep_a_stopped_copy_alive(autojump_clock):
    async def write():
        for number in itertools.count():
            await sides.source.ask("PutItem", {**PARCELS, "Item": key(str(number))})
            await trio.sleep(1.5)

    async with copying("from", **STREAM) as sides, trio.open_nursery() as nursery:
        copy = await sides.open(follow=True)
        nursery.start_soon(write)
        await trio.sleep(1)
        with trio.fail_after(60):
            verdict = await copy.follow_late_changes(await copy.verify(repair=False), 15, repair=False)
        assert verdict.differing > 1
        nursery.cancel_scope.cancel()


@pytest.mark.slow
async def test_a_change_that_comes_during_a_long_verification_is_still_applied(autojump_clock):
    async def scan_slowly(request):
        page = await sides.source.ask("Scan", request)
        await trio.sleep(8)
        return page

    async with copying("from", **STREAM) as sides:
        copy = await sides.open(follow=True)
        await sides.source.ask("PutItem", {**PARCELS, "Item": key("early")})
        await trio.sleep(8)
        await sides.source.ask("PutItem", {**PARCELS, "Item": key("last")})
        verdict = await copy.verify(repair=False)
        sides.source.on("Scan", scan_slowly, times=2)  # the limit passes meanwhile
        assert (await copy.follow_late_changes(verdict, 11, repair=False)).differing == 0
