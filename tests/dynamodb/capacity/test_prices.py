"""What `GET /_trinamo/usage` says that requests would cost on AWS."""

import pytest

from cluster.clusters import running
from dynamodb.facts import fact
from dynamodb.support.regions import EU, INDEXED, US, global_table
from trinamo.server.service.control_api import routes_of
from trinamo.triggers import mapping_of
from usage.shop import ORDERS, PLAIN, STREAM, get, item, provisioned, put, read_stream, send

IA = {"TableClass": "STANDARD_INFREQUENT_ACCESS"}


async def cost(cluster, **query):
    return (await routes_of(cluster).perform("GET", "usage", query))["cost"]


async def million(cluster):
    """Return the cost of a million runs on demand, and begin to count anew."""
    found = (await cost(cluster))["runs"]["on_demand"]
    await cluster.usage.clear()
    return found


@fact("prices.1", "prices.2", "prices.10", "prices.11")
@pytest.mark.parametrize(("settings", "write", "read"), [({}, 2.50, 0.0625), (IA, 3.12, 0.0775)])
async def test_requests_on_demand(autojump_clock, settings, write, read):
    async with running() as cluster:
        await cluster.ask("CreateTable", ORDERS | settings)
        await send(
            cluster, "PutItem", {"TableName": "orders", "Item": item(1500, pk="a", sk="1", state="new")}
        )
        assert await million(cluster) == pytest.approx(write)
        await cluster.ask(
            "PutItem", {"TableName": "orders", "Item": item(3000, pk="a", sk="1")}, background=True
        )
        await send(cluster, "GetItem", {"TableName": "orders", "Key": item(pk="a", sk="1")})
        assert await million(cluster) == pytest.approx(read)


@pytest.mark.slow
@fact("prices.3", "prices.4", "prices.5")
@pytest.mark.parametrize(("settings", "write", "read"), [({}, 0.4745, 0.0949), (IA, 0.5913, 0.1168)])
async def test_idle_capacity_is_paid(autojump_clock, settings, write, read):
    async with running() as cluster:
        await cluster.ask("CreateTable", provisioned(ORDERS, 10, 3) | settings)
        month = (await cost(cluster))["month"]
        assert month == pytest.approx(
            {"on_demand": 0, "provisioned": 0, "as_declared": 2 * (10 * read + 3 * write)}
        )


@pytest.mark.slow
@fact("prices.6")
async def test_capacity_is_for_the_busiest_minute_and_pays_above_29_percent_of_use(autojump_clock):
    async with running() as cluster:
        await cluster.ask("CreateTable", PLAIN)
        for idle, is_cheaper in (189, True), (229, False):  # 100 units a second for one minute
            await cluster.usage.clear()
            await cluster.wall_clock.advance(60.1 - cluster.wall_clock.now() % 60)
            for _ in range(20):
                await send(cluster, "PutItem", put("a", 300 * 1024 - 10))
            await cluster.wall_clock.advance(idle)
            await send(cluster, "GetItem", get("missing"))
            month = (await cost(cluster))["month"]
            assert month["provisioned"] == pytest.approx(100 * 0.4745 + 0.0949)
            assert month["on_demand"] == pytest.approx(6000 / (idle + 1) * 1.6425, rel=0.01)
            assert (month["provisioned"] < month["on_demand"]) is is_cheaper
        assert (await cost(cluster, runs="876"))["runs"]["provisioned"] == pytest.approx(2 * 0.4745 + 0.0949)


@fact("prices.12", "prices.13")
async def test_failures_are_paid_unless_they_are_throttled_or_invalid(autojump_clock):
    async with running() as cluster:
        await cluster.ask("CreateTable", PLAIN)
        refused = put("a", ConditionExpression="attribute_exists(pk)")
        for operation, request, expected in (
            ("PutItem", refused, 0.625),
            ("TransactWriteItems", {"TransactItems": [{"Put": refused}]}, 1.25),
            ("GetItem", get("a", ConsistentRead=True), 0.125),
            ("PutItem", put(""), 0),
        ):
            await send(cluster, operation, request)
            assert await million(cluster) == pytest.approx(expected)
        cluster.faults.throttle(table="plain", key=item(pk="b"))
        await send(cluster, "PutItem", put("b"))
        await send(cluster, "TransactWriteItems", {"TransactItems": [{"Put": put("a")}, {"Put": put("b")}]})
        assert await million(cluster) == 0


@pytest.mark.slow
@fact("prices.9", "prices.14", "prices.15")
async def test_streams_are_paid_by_the_call_but_triggers_and_expiry_are_free(autojump_clock):
    async with running() as cluster:
        await cluster.ask("CreateTable", PLAIN | STREAM)
        expiry = {"Enabled": True, "AttributeName": "until"}
        await cluster.ask("UpdateTimeToLive", {"TableName": "plain", "TimeToLiveSpecification": expiry})
        events = []

        async def handle(event):
            events.extend(record["eventName"] for record in event["Records"])

        trigger = cluster.triggers.add("plain", handle, mapping_of(), None, None, None)
        await trigger.wait_positioned()
        until = {"until": {"N": str(int(cluster.wall_clock.now()) + 60)}}
        await send(cluster, "PutItem", {"TableName": "plain", "Item": item(pk="a") | until})
        await cluster.wall_clock.advance(3600)
        await trigger.caught_up()
        assert (events, await million(cluster)) == (["INSERT", "REMOVE"], pytest.approx(0.625))
        await read_stream(cluster)
        assert await million(cluster) == pytest.approx(0.20)


@pytest.mark.slow
@fact("prices.8", "prices.16")
@pytest.mark.parametrize(
    ("settings", "unit", "write", "search"), [({}, 0.625, 0.52, 0.002), (IA, 0.78, 0.65, 0.0025)]
)
async def test_vector_indexes_are_paid_by_the_byte(autojump_clock, settings, unit, write, search):
    index = {
        "IndexName": "near",
        "VectorAttribute": {"AttributeName": "v"},
        "Dimensions": 2,
        "DistanceFunction": "EUCLIDEAN",
        "Projection": {"ProjectionType": "ALL"},
    }
    vector = [{"N": "1"}, {"N": "2"}]
    async with running() as cluster:
        await cluster.ask("CreateTable", PLAIN | {"VectorIndexes": [index]} | settings)
        await send(cluster, "PutItem", {"TableName": "plain", "Item": item(pk="a") | {"v": {"L": vector}}})
        assert await million(cluster) == pytest.approx(unit + write * 1e6 / 1024**2)
        await cluster.ask(
            "SearchVectors", {"TableName": "plain", "IndexName": "near", "SearchVector": vector, "TopK": 1}
        )
        assert await million(cluster) == pytest.approx(search * 1e6 / 1024**2)


@pytest.mark.slow
@fact("prices.7")
@pytest.mark.parametrize(("settings", "expected"), [({}, 5.00), (IA, 6.24)])
async def test_replicated_writes_cost_as_much_as_others(autojump_clock, settings, expected):
    async with global_table(EU, settings=INDEXED | settings) as table:
        await table.call(US, "PutItem", Item=item(1500, pk="a", v="new"))
        assert await million(table.cluster._cluster) == pytest.approx(expected)


@fact("prices.22")
async def test_an_expired_item_is_paid_where_its_deletion_is_replicated(autojump_clock):
    async with global_table(EU) as table:
        cluster = table.cluster._cluster
        await table.call(
            US, "UpdateTimeToLive", TimeToLiveSpecification={"Enabled": True, "AttributeName": "until"}
        )
        await table.call(
            US, "PutItem", Item=item(pk="a") | {"until": {"N": str(int(cluster.wall_clock.now()) + 60)}}
        )
        await million(cluster)
        await cluster.wall_clock.advance(3600)
        totals = (await routes_of(cluster).perform("GET", "usage", {}))["totals"]
        assert (totals["write_units"], totals["replicated_write_units"]) == (0, 1)


@pytest.mark.slow
async def test_the_month_of_a_table_depends_only_on_its_own_traffic(autojump_clock):
    async with running() as cluster:
        for table in PLAIN, ORDERS:
            await cluster.ask("CreateTable", table)
        await send(cluster, "GetItem", {"TableName": "orders", "Key": item(pk="a", sk="1")})
        await cluster.wall_clock.advance(86_400)
        for pause in 1999, 0:  # 200 units in 2,000 seconds
            await send(cluster, "PutItem", put("a", 100 * 1024 - 10))
            await cluster.wall_clock.advance(pause)
        plain, orders = [(await cost(cluster, table=name))["month"] for name in ("plain", "orders")]
        assert plain["on_demand"] == pytest.approx(0.1 * 1.6425, rel=0.01)
        assert plain["provisioned"] == pytest.approx(2 * 0.4745 + 0.0949)
        assert (await cost(cluster))["month"] == pytest.approx(
            {each: plain[each] + orders[each] for each in plain}
        )


async def test_a_polled_stream_has_its_own_rate(autojump_clock):
    async with running() as cluster:
        await cluster.ask("CreateTable", PLAIN | STREAM)
        await send(cluster, "PutItem", put("a"))
        for pause in 1999, 0:  # 2 calls in 2,000 seconds
            await read_stream(cluster)
            await cluster.wall_clock.advance(pause)
        assert (await cost(cluster))["month"]["on_demand"] == pytest.approx(
            1.6425 + 0.001 * 2.628 * 0.20, abs=1e-5
        )
