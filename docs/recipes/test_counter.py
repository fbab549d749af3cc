"""The counter of docs/bugs/simulate.md: a moto test, and the simulated test that it becomes."""

from contextlib import suppress
from functools import partial

import boto3
import pytest
from botocore.exceptions import BotoCoreError, ClientError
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


def post(polls, voter):
    try:
        vote_once(polls, voter)
    except (BotoCoreError, ClientError):
        return {"statusCode": 503}
    return {"statusCode": 200}


@simulate(runs=60)
def test_an_accepted_vote_is_counted(sim, polls):
    callers = sim.together(lambda: post(polls, "ann"), lambda: post(polls, "bob"))
    accepted = sum(each.result == {"statusCode": 200} for each in callers)
    assert accepted <= votes(polls) <= 2


@simulate(runs=60)
def test_a_redelivered_vote_counts_once(sim, polls):
    deliveries = [partial(vote_once, polls, voter) for voter in ("ann", "bob")]
    for caller, deliver in zip(sim.together(*deliveries), deliveries, strict=True):
        assert isinstance(caller.error, BotoCoreError | ClientError | None)
        if caller.killed or caller.error:
            deliver()
    assert votes(polls) == 2
