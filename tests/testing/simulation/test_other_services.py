"""Callers take turns, wait and die at requests to services other than DynamoDB."""

import io
import time
from contextlib import suppress
from types import SimpleNamespace

import boto3
import pytest
from botocore.exceptions import ClientError
from moto import mock_aws

from testing.simulation.support import NOWHERE, Runner, add, fails, passes, plan_in, table

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module")
def session():
    return boto3.Session("a", "b", region_name="us-east-1")


@pytest.fixture
def aws(session):
    with mock_aws():
        yield session


@pytest.fixture
def file(aws):
    return aws.resource("s3").create_bucket(Bucket="files").Object("log")


def appends(file, **condition):
    def append():
        with suppress(ClientError):
            table.put_item(Item={"id": "lock"}, **condition)
            file.put(Body=file.get()["Body"].read() + b"x")
            table.delete_item(Key={"id": "lock"})
            return True

    def test(sim):
        file.put(Body=b"")
        confirmed = sum(bool(each.result) for each in sim.together(append, append))
        assert len(file.get()["Body"].read()) >= confirmed

    return test


def test_only_a_lock_with_a_condition_protects_a_file(file):
    report = fails(appends(file))
    assert "s3:PutObject files/log" in report
    assert "test_other_services.py:" in report
    assert plan_in(report) == "undisturbed,aws"
    assert "the replay failed" in fails(appends(file), runner=Runner(plan_in(report)))
    corrected = appends(file, ConditionExpression="attribute_not_exists(id)")
    assert "one fault at each request" in passes(corrected, faults=["hold", "kill"], runs=50)


def test_the_sweep_holds_a_request_to_s3(file):
    def test(sim):
        sim.together(lambda: file.put(Body=b"old"), lambda: (time.sleep(5), file.put(Body=b"new")))
        assert file.get()["Body"].read() == b"new"

    assert plan_in(fails(test)) == "A1:hold1,aws"


@pytest.mark.parametrize(("token", "count"), [("A1:kill", 0), ("A2:kill,aws", 0), ("A2:kill1,aws", 1)])
def test_a_killed_caller_sends_nothing_more(aws, token, count):
    queue = aws.resource("sqs").create_queue(QueueName="mail")

    def work():
        try:
            add()
            queue.send_message(MessageBody="first")
        finally:
            queue.send_message(MessageBody="last")

    def test(sim):
        assert sim.together(work)[0].killed
        assert len([each.delete() for each in queue.receive_messages(MaxNumberOfMessages=10)]) == count

    passes(test, Runner(token))


def test_the_timeline_names_topics_queues_and_errors(aws, file):
    topic = aws.resource("sns").create_topic(Name="news")
    queue = aws.resource("sqs").create_queue(QueueName="mail")

    def work():
        topic.publish(Message="hello")
        queue.receive_messages(WaitTimeSeconds=2)
        file.get()

    report = fails(lambda sim: sim.together(work), ClientError)
    for text in (
        "sns:Publish news",
        "sqs:ReceiveMessage mail finds no message",
        "files/log fails with NoSuchKey",
    ):
        assert text in report


def test_a_caller_can_poll_for_a_managed_upload(file):
    def wait():
        while True:
            with suppress(ClientError):
                return file.get()["Body"].read()

    def test(sim):
        file.delete()
        assert sim.together(lambda: file.upload_fileobj(io.BytesIO(b"x")), wait)[1].result == b"x"

    assert "no request fits" not in passes(test, Runner("A1:delay1000,aws"))


@pytest.mark.parametrize(
    ("fault", "events"),
    [("hold", [40, 40]), ("late_response", [0, 40]), ("kill", []), ("kill1", [0])],
)
def test_a_request_of_aiobotocore_is_a_step(fault, events):
    from aiobotocore.awsrequest import AioAWSResponse
    from aiobotocore.session import get_session

    def test(sim):
        began, seconds = time.time(), []

        async def read():
            return b"{}"

        def answer(request, **_):
            seconds.append(round(time.time() - began))
            return AioAWSResponse(request.url, 200, {}, SimpleNamespace(read=read))

        async def work():
            async with get_session().create_client("secretsmanager", **NOWHERE) as client:
                client.meta.events.register("before-send", answer)
                await client.delete_secret(SecretId="key")
                seconds.append(round(time.time() - began))

        sim.together(work)
        assert seconds == events

    passes(test, Runner(f"A1:{fault},aws"))


def test_the_token_in_a_summary_counts_all_services(file):
    def work():
        began = time.time()
        file.put(Body=b"")
        if time.time() > began + 1:
            raise ValueError("too late")

    summary = passes(lambda sim: sim.together(work)[0].error, faults=["hold"], runs=3)
    assert "with A1:hold1,aws, A raised ValueError" in summary
