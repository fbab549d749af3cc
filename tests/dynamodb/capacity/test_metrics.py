"""The counterparts of CloudWatch's metrics in `GET /_trinamo/metrics`."""

import pytest
import trio
from prometheus_client.parser import text_string_to_metric_families

from cluster.clusters import running
from dynamodb.facts import fact
from dynamodb.support.regions import EU, NAME, US, global_table
from trinamo.gateway.connections import ServerStatistics
from trinamo.gateway.control_router import ControlPolicy
from trinamo.gateway.http.requests import RequestReader
from trinamo.server.service.control_api import make_router
from usage.shop import ORDERS, PLAIN, STREAM, get, item, provisioned, put, read_stream, send


async def scrape(cluster):
    """Return the samples of each metric, by their labels without account and Region."""
    reader = RequestReader()
    reader.receive(b"GET /_trinamo/metrics HTTP/1.1\r\nHost: localhost\r\n\r\n")
    router = make_router(cluster, ControlPolicy(), lambda: ServerStatistics(0, 0, 0, 0, 0, 0))
    text = (await router.answer(reader.requests[0])).body.decode()

    def labels(sample):
        names = "table", "index", "operation", "reason", "receiving_region"
        return " ".join(filter(None, map(sample.labels.get, names)))

    return {
        family.name.removeprefix("trinamo_"): {labels(sample): sample.value for sample in family.samples}
        for family in text_string_to_metric_families(text)
    }


@fact("metrics.1", "metrics.2", "metrics.3", "metrics.7")
async def test_units_settings_and_returned_items(autojump_clock):
    async with running() as cluster:
        await cluster.ask("CreateTable", provisioned(ORDERS, 10, 3))
        await cluster.ask("CreateTable", PLAIN | {"OnDemandThroughput": {"MaxWriteRequestUnits": 7}})
        for sk in "12":
            await send(cluster, "PutItem", {"TableName": "orders", "Item": item(pk="a", sk=sk, state="new")})
        await send(cluster, "ExecuteStatement", {"Statement": "SELECT * FROM orders WHERE sk = '1'"})
        found = await scrape(cluster)
        assert found["consumed_write_capacity_units"] == {"orders PutItem": 2, "orders by-state PutItem": 2}
        assert found["consumed_read_capacity_units"] == {"orders ExecuteStatement": 0.5}
        assert found["provisioned_read_capacity_units"] == {"orders": 10, "orders by-state": 10}
        assert found["provisioned_write_capacity_units"] == {"orders": 3, "orders by-state": 3}
        assert (found["on_demand_max_read_request_units"], found["on_demand_max_write_request_units"]) == (
            {},
            {"plain": 7},
        )
        assert [found[name]["orders ExecuteStatement"] for name in ("scanned_items", "returned_items")] == [
            2,
            1,
        ]


@pytest.mark.slow
@fact("metrics.4", "metrics.5", "metrics.6")
async def test_throttles(autojump_clock):
    plenty = {"ProvisionedThroughput": {"ReadCapacityUnits": 1, "WriteCapacityUnits": 1000}}
    async with running(throttling=True) as cluster:
        await cluster.ask("CreateTable", provisioned(ORDERS, 1, 1) | plenty)
        await cluster.ask("CreateTable", PLAIN)
        batch = {"RequestItems": {"plain": {"Keys": [item(pk=pk) for pk in "abc"]}}}
        cluster.faults.unprocessed(table="plain", items=2)
        await send(cluster, "BatchGetItem", batch)
        assert (await scrape(cluster))["throttled_requests"] == {}
        cluster.faults.clear()
        cluster.faults.throttle(table="plain")
        await send(cluster, "BatchGetItem", batch)
        for sk in "12":  # the first uses up the burst of the index
            order = item(350_000, pk="a", sk=sk, state="new")
            await send(cluster, "PutItem", {"TableName": "orders", "Item": order})
        found = await scrape(cluster)
        assert found["read_throttle_events"] == {"plain KeyRangeThroughputExceeded": 2 + 3}
        assert found["write_throttle_events"] == {"orders by-state ProvisionedThroughputExceeded": 1}
        assert found["throttled_requests"] == {"plain BatchGetItem": 1, "orders PutItem": 1}
        assert found["table_requests"] == {"plain BatchGetItem": 2, "orders PutItem": 2}


@fact("metrics.8", "metrics.9", "metrics.10", "metrics.11")
async def test_errors(autojump_clock):
    async with running() as cluster:
        await cluster.ask("CreateTable", PLAIN)
        await send(cluster, "PutItem", put("a", ConditionExpression="attribute_exists(pk)"))
        await send(cluster, "ExecuteStatement", {"Statement": "UPDATE plain SET n = 1 WHERE pk = 'a'"})
        await send(cluster, "GetItem", get(""))
        cluster.faults.conflict(table="plain")
        await send(cluster, "TransactWriteItems", {"TransactItems": [{"Put": put("a")}, {"Put": put("b")}]})
        cluster.faults.fail_before(table="plain")
        await send(cluster, "GetItem", get("a"))
        found = await scrape(cluster)
        assert found["conditional_check_failed_requests"] == {"plain PutItem": 1, "plain ExecuteStatement": 1}
        assert found["transaction_conflicts"] == {"plain TransactWriteItems": 2}
        assert found["user_errors"] == {"plain GetItem": 1, "plain TransactWriteItems": 1}
        assert found["system_errors"] == {"plain GetItem": 1}


@pytest.mark.slow
@fact("metrics.12", "metrics.13")
async def test_expiry_and_streams(autojump_clock):
    async with running() as cluster:
        await cluster.ask("CreateTable", PLAIN | STREAM)
        expiry = {"Enabled": True, "AttributeName": "until"}
        await cluster.ask("UpdateTimeToLive", {"TableName": "plain", "TimeToLiveSpecification": expiry})
        until = {"until": {"N": str(int(cluster.wall_clock.now()) + 60)}}
        for pk in "abc":
            await send(cluster, "PutItem", {"TableName": "plain", "Item": item(pk=pk) | until})
        await send(cluster, "DeleteItem", get("c"))
        await cluster.wall_clock.advance(3600)
        assert len(await read_stream(cluster)) == 6
        found = await scrape(cluster)
        assert found["time_to_live_deleted_items"] == {"plain TimeToLive": 2}
        assert found["returned_records"] == {"plain GetRecords": 6}
        assert found["returned_bytes"]["plain GetRecords"] > 600


@pytest.mark.slow
@pytest.mark.usefixtures("frozen_wall_clock")
@fact("metrics.14")
async def test_replication(autojump_clock):
    async with global_table(EU) as table:
        table.faults.replication_lag(to=EU, lag_ms=3_000)
        await table.put(US, "a", "1")
        await trio.sleep(5)
        found = await scrape(table.cluster._cluster)
        assert found["replication_latency_seconds"] == {f"{NAME} {EU}": pytest.approx(3, abs=0.3)}
