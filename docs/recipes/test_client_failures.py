"""The complete example of docs/client/guide.md."""

import asyncio

import pytest

from trinamo.client import Add, OutcomeUnknown

COUNTERS = {
    "TableName": "counters",
    "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "S"}],
    "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
    "BillingMode": "PAY_PER_REQUEST",
}


@pytest.mark.dynamodb(tables=[COUNTERS])
def test_a_lost_answer_means_that_the_outcome_is_unknown(dynamodb, dynamodb_faults):
    async def main():
        counters = dynamodb.table("counters")
        dynamodb_faults.drop_reply(operation="UpdateItem", count=1)
        with pytest.raises(OutcomeUnknown):
            await counters.update({"id": "a"}, Add("n", 1))
        assert await counters.get({"id": "a"}) == {"id": "a", "n": 1}  # it was executed

    asyncio.run(main())
