"""The complete example of docs/testing/pytest.md."""

import trio
import trio.testing

import trinamo.testing

ORDERS = {
    "TableName": "orders",
    "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "S"}],
    "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
    "BillingMode": "PAY_PER_REQUEST",
}


def test_an_election_in_virtual_time():
    async def main():
        async with trinamo.testing.cluster(seed=1) as cluster:
            await cluster.request("CreateTable", ORDERS)
            await cluster.request("PutItem", {"TableName": "orders", "Item": {"id": {"S": "a"}}})
            cluster.faults.delay(operation="GetItem", ms=60_000)
            await cluster.faults.crash("n1")
            begin = trio.current_time()
            answer = await cluster.request("GetItem", {"TableName": "orders", "Key": {"id": {"S": "a"}}})
            assert answer["Item"] == {"id": {"S": "a"}}
            assert trio.current_time() - begin >= 60

    trio.run(main, clock=trio.testing.MockClock(autojump_threshold=0))
