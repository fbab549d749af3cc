"""The examples of docs/reference/simulate.md."""

import boto3
import pytest
from moto import mock_aws

from trinamo.testing import simulate

VOTES = {
    "TableName": "votes",
    "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "S"}],
    "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
    "BillingMode": "PAY_PER_REQUEST",
    "StreamSpecification": {"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"},
}
votes = boto3.resource("dynamodb", "us-east-1").Table("votes")


def vote(voter):
    votes.put_item(Item={"id": voter})


def vote_once(voter):
    votes.put_item(Item={"id": voter}, ConditionExpression="attribute_not_exists(id)")


def count():
    return votes.scan(ConsistentRead=True)["Count"]


@simulate(tables=[VOTES], faults=["hold", "lost_answer"], runs=20)
def test_a_vote_is_stored(sim):
    callers = sim.together(lambda: vote("ann"), lambda: vote("bob"))
    assert len(callers.confirmed) <= count() <= 2


@pytest.mark.xfail(raises=AssertionError, strict=True, reason="count reads only one page")
@simulate(tables=[VOTES], faults=["short_pages"])
def test_all_votes_are_counted(sim):
    vote("ann")
    vote("bob")
    [caller] = sim.together(count)
    assert caller.result == 2


@pytest.fixture
def queue():
    with mock_aws():
        yield boto3.resource("sqs", "us-east-1").create_queue(QueueName="receipts")


@pytest.mark.xfail(raises=AssertionError, strict=True, reason="a caller can die between the two requests")
@simulate(tables=[VOTES], faults=["kill"])
def test_each_vote_has_a_receipt(sim, queue):
    def vote_and_confirm():
        vote("ann")
        queue.send_message(MessageBody="ann")

    sim.together(vote_and_confirm)
    assert len(queue.receive_messages()) == count()


@simulate(tables=[VOTES], runs=60)
def test_the_handler_sees_each_vote(sim):
    voters = set()

    def handler(event):
        voters.update(record["dynamodb"]["Keys"]["id"]["S"] for record in event["Records"])

    sim.trigger("votes", handler, batch_size=10)
    sim.together(lambda: vote("ann"), lambda: vote("bob"))
    assert len(voters) == count()


@simulate(tables=[VOTES], expects=["ConditionalCheckFailedException"], runs=60)
def test_a_second_vote_is_rejected(sim):
    callers = sim.together(lambda: vote_once("ann"), lambda: vote_once("ann"))
    assert len(callers.confirmed) <= 1
