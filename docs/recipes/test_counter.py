"""The counter of docs/bugs/simulate.md."""

import boto3

from trinamo.testing import simulate

COUNTERS = {
    "TableName": "counters",
    "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "S"}],
    "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
    "BillingMode": "PAY_PER_REQUEST",
}
counters = boto3.resource("dynamodb", "us-east-1").Table("counters")


def vote(name):
    counters.update_item(
        Key={"id": "poll"}, UpdateExpression="ADD voters :name", ExpressionAttributeValues={":name": {name}}
    )


def count_votes():
    return len(counters.get_item(Key={"id": "poll"}, ConsistentRead=True).get("Item", {}).get("voters", ()))


@simulate(tables=[COUNTERS], faults=["lost_answer", "kill"], runs=20)
def test_no_vote_is_lost(sim):
    callers = sim.together(lambda: vote("ann"), lambda: vote("bob"))
    confirmed = sum(not (each.error or each.killed) for each in callers)
    assert confirmed <= count_votes() <= 2
