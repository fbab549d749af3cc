"""Changes that the reset of a sandbox could overlook."""

import pytest
import trio

from server.test_sandbox_property import SCALING, ask, declared, item
from server.test_sandbox_tables import PLAIN, SEEDS, created, keys_of, sandbox, start_fast
from server.test_sandboxes import Client, code_of

pytestmark = pytest.mark.usefixtures("frozen_wall_clock")


async def test_a_reset_undoes_a_second_write_to_an_early_key_of_the_setup(autojump_clock):
    async with sandbox() as box:
        for pk in "stuvwxyz":
            await box.PutItem(**PLAIN, Item=item(pk, "g"))
        await box.do("checkpoint")
        await box.DeleteItem(**PLAIN, Key={"pk": {"S": "s"}})
        await box.do("reset")
        assert await keys_of(box) == [*SEEDS, *"stuvwxyz"]


@pytest.mark.slow
async def test_a_reset_undoes_a_change_of_only_a_scalable_target(autojump_clock):
    async def maximums():
        found = await ask(box, f"{SCALING}DescribeScalableTargets", ServiceNamespace="dynamodb")
        return found["ScalableTargets"][0], [each["MaxCapacity"] for each in found["ScalableTargets"]]

    async with sandbox() as box:
        target, before = await maximums()
        key = {name: target[name] for name in ("ServiceNamespace", "ResourceId", "ScalableDimension")}
        await ask(box, f"{SCALING}RegisterScalableTarget", **key, MaxCapacity=777)
        assert 777 in (await maximums())[1]
        await box.do("reset")
        assert (await maximums())[1] == before


@pytest.mark.slow
async def test_a_table_is_replaced_after_an_unknown_outcome_on_the_fast_path(autojump_clock):
    async with sandbox(nodes=3) as box:
        await keys_of(box)
        for node in "n2", "n3":
            await box.cluster.faults.crash(node)
        results = start_fast(box, box.id, "PutItem", **PLAIN, Item=item("y", "g"))
        await trio.sleep(10)
        assert results[0].status == 500
        for node in "n2", "n3":
            await box.cluster.faults.restart(node)
        await trio.sleep(10)
        await box.do("reset")
        assert created(box) == {}


async def test_tables_of_one_name_in_two_regions_get_their_own_items_back(autojump_clock):
    async with sandbox([]) as box:
        clients = {"near": box, "far": Client(box.cluster, box.key, "eu-west-1")}
        for text, client in clients.items():
            await client.CreateTable(**declared("plain"))
            await client.PutItem(**PLAIN, Item=item("a", text))
        await box.do("checkpoint")
        for client in clients.values():
            await client.PutItem(**PLAIN, Item=item("a", "changed"))
        await box.do("reset")
        for text, client in clients.items():
            assert (await client.Scan(**PLAIN))["Items"] == [item("a", text)]


async def test_a_write_in_doubt_is_remembered_across_a_checkpoint(autojump_clock):
    async with sandbox() as box:
        await box.control("POST", "faults", verb="fail_after", sandbox=box.id, count=1)
        assert await code_of(box.PutItem(**PLAIN, Item=item("y", "g"))) == "InternalServerError"
        before = created(box)["plain"]
        await box.do("checkpoint")
        await box.do("reset", checkpoint=0)
        assert created(box).get("plain") != before


@pytest.mark.slow
async def test_the_usage_lists_a_table_alike_before_and_after_its_first_use(autojump_clock):
    async with sandbox() as box:

        async def tables():
            return (await box.control("GET", "usage", account=box.id))["tables"]

        before = await tables()
        assert created(box) == {}
        for name in (await box.ListTables())["TableNames"]:
            await box.DescribeTable(TableName=name)
        await box.do("reset")
        assert before == await tables() != []
