"""The counter of docs/bugs/simulate.md: a moto test, and the simulated test that it becomes."""

from contextlib import suppress

import boto3
import pytest
from moto import mock_aws

from trinamo.testing import simulate

POLLS = {
    "TableName": "polls",
    "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "S"}],
    "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
    "BillingMode": "PAY_PER_REQUEST",
}


def vote(polls):
    polls.update_item(
        Key={"id": "lunch"}, UpdateExpression="ADD votes :n", ExpressionAttributeValues={":n": 1}
    )


def votes(polls):
    return polls.get_item(Key={"id": "lunch"}, ConsistentRead=True)["Item"]["votes"]


@pytest.fixture
def polls():
    with mock_aws():
        table = boto3.resource("dynamodb", "eu-west-1").create_table(**POLLS)
        table.put_item(Item={"id": "lunch", "votes": 0})
        yield table


def test_votes_are_counted(polls):
    vote(polls)
    vote(polls)
    assert votes(polls) == 2


@pytest.mark.xfail(raises=AssertionError, strict=True, reason="a retry counts a vote twice")
@simulate()
def test_votes_are_counted_once(sim, polls):
    callers = sim.together(lambda: vote(polls), lambda: vote(polls))
    assert len(callers.confirmed) <= votes(polls) <= 2


def vote_once(polls, voter):
    with suppress(polls.meta.client.exceptions.ConditionalCheckFailedException):
        polls.update_item(
            Key={"id": "lunch"},
            UpdateExpression="ADD votes :n, voters :voters",
            ConditionExpression="NOT contains(voters, :voter)",
            ExpressionAttributeValues={":n": 1, ":voters": {voter}, ":voter": voter},
        )


@simulate(faults=["kill", "lost_answer"], runs=10)
def test_a_redelivered_vote_counts_once(sim, polls):
    [caller] = sim.together(lambda: vote_once(polls, "ann"))
    if not caller.confirmed:
        vote_once(polls, "ann")  # the queue delivers the message again
    assert votes(polls) == 1
