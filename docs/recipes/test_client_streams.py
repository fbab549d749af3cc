"""The complete example of docs/client/guide.md."""

import asyncio

from trinamo.client import Set


def test_a_consumer_that_resumes(dynamodb):
    async def main():
        orders = dynamodb.table("orders")
        await orders.create({"id": "S"}, stream="new_and_old")
        await orders.put({"id": "a", "n": 1})
        await orders.update({"id": "a"}, Set("n", 2))
        await orders.delete({"id": "a"})

        stream = orders.stream(start="oldest", poll_s=0.05)
        async for change in stream:
            assert (change.kind, change.new) == ("insert", {"id": "a", "n": 1})
            break
        seen = []
        async for change in orders.stream(start=stream.checkpoint, poll_s=0.05):
            seen.append((change.kind, change.old["n"]))
            if len(seen) == 2:
                break
        assert seen == [("modify", 1), ("remove", 2)]

    asyncio.run(main())
