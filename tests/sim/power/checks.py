"""What must hold when the power is back. The checks use only DynamoDB's API."""

import trio

from sim.power.shop import EU, OLD_KEYS, US, item


async def check_all_copies(shop):
    """Write to every table, and compare it with its copies. Returns the keys of each table and GSI, by its path."""
    await shop.restore_backups("restored")
    await shop.import_exports("imported")
    await shop.settle()
    tables = [
        (region, name)
        for region in (US, EU)
        for name in (await shop.ask("ListTables", region))["TableNames"]
        if name != "receipts"
    ]
    assert tables, "the table is lost, and has no backup"
    for region, name in tables:
        await shop.ask("PutItem", region, TableName=name, Item=item(f"later {region}"))
    await trio.sleep(0.5)  # for the replication between Regions

    found = {}
    for region, name in tables:
        found |= await _check_table(shop, region, name)
    orders = found.get(f"{US}/orders", set())
    _assert_has(orders, shop.acknowledged, "orders")
    assert found.get(f"{EU}/orders", orders) == orders, "the Regions differ"
    receipts = await _scan(shop, US, TableName="receipts")
    assert receipts == {key for key in orders if key.startswith("paid")}, "a transaction is incomplete"
    return found


async def _check_table(shop, region, name):
    path = f"{region}/{name}"
    keys = await _scan(shop, region, TableName=name)
    _assert_has(keys, OLD_KEYS | {f"later {region}"}, path)
    found = {path: keys}
    table = (await shop.ask("DescribeTable", region, TableName=name))["Table"]
    for index in (each["IndexName"] for each in table["GlobalSecondaryIndexes"]):
        indexed = found[f"{path}/{index}"] = await _scan(shop, region, TableName=name, IndexName=index)
        assert indexed == keys, f"the GSI {path}/{index} differs in {sorted(indexed ^ keys)}"
    if name == "orders":
        records = await _read_stream(shop, region, table["LatestStreamArn"])
        # The stream of a new Region or of a restored snapshot begins after the copy.
        is_original = region == US and shop.snapshot is None
        expected = keys if is_original else {key for key in keys if key.startswith("later")}
        _assert_has(set(records), expected, f"the stream of {path}")
        _assert_has(keys, set(records), path)
        assert len(records) == len(set(records)), f"the stream of {path} repeats a record"
    return found


def _assert_has(found, expected, place):
    assert expected <= found, f"{place} lacks {sorted(expected - found)}"


async def _scan(shop, region, **source):
    return {each["k"]["S"] for each in (await shop.ask("Scan", region, **source))["Items"]}


async def _read_stream(shop, region, arn):
    keys = []
    for shard in (await shop.ask("DescribeStream", region, StreamArn=arn))["StreamDescription"]["Shards"]:
        start = {"StreamArn": arn, "ShardId": shard["ShardId"], "ShardIteratorType": "TRIM_HORIZON"}
        page = await shop.ask("GetRecords", region, **await shop.ask("GetShardIterator", region, **start))
        keys += [record["dynamodb"]["Keys"]["k"]["S"] for record in page["Records"]]
    return keys
