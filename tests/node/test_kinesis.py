"""The Kinesis endpoint: every answer that is not what Kinesis sends is a failure of the call, and of nothing else."""

import pytest

from dynamodb.support.kinesis import serving_kinesis
from node.web_server import answering, response
from trinamo.model.requests.signing import stamp
from trinamo.model.streams.kinesis_records import KinesisRecord
from trinamo.node.kinesis import KinesisSink, sink_of
from trinamo.supervisor.loop.kinesis_sink import SinkFailed
from trinamo.world import SystemClock

ARN = "arn:aws:kinesis:us-east-1:000000000000:stream/orders"
RECORDS = [KinesisRecord("a", b"1"), KinesisRecord("b", b"2")]

MALFORMED = [
    b"",
    b"SSH-2.0-OpenSSH_9.2\r\n",
    response(b"no JSON"),
    response(b"[]"),
    response(b"", "500 Internal Server Error"),
    response(b"{}"),
    response(b'{"Records": [], "StreamDescriptionSummary": []}'),
    response(b'{"Records": [1, 2], "StreamDescriptionSummary": {"StreamStatus": {}}}'),
]


@pytest.mark.parametrize("answer", MALFORMED)
async def test_a_malformed_answer_is_a_failure(answer: bytes) -> None:
    async with answering(answer) as url:
        sink = KinesisSink(url, SystemClock())
        with pytest.raises(SinkFailed):
            await sink.put(ARN, RECORDS)
        assert await sink.problem(ARN) is not None


async def test_refused_records_are_returned() -> None:
    async with answering(response(b'{"Records": [{"ErrorCode": "slow"}, {"ShardId": "1"}]}')) as url:
        assert await KinesisSink(url, SystemClock()).put(ARN, RECORDS) == [0]


async def test_an_error_of_kinesis_is_quoted() -> None:
    answer = response(b'{"__type": "x#ResourceNotFoundException", "message": "gone"}', "400 Bad Request")
    async with answering(answer) as url:
        assert await KinesisSink(url, SystemClock()).problem(ARN) == "ResourceNotFoundException: gone"


async def test_requests_are_signed_with_the_time_of_the_machine() -> None:
    advanced = SystemClock()
    advanced.advance(40 * 86_400)
    with serving_kinesis("orders") as kinesis:
        before = stamp(SystemClock().wall())
        assert await sink_of(kinesis.url)(advanced).problem(ARN) is None
        assert before <= kinesis.headers[0]["x-amz-date"] <= stamp(SystemClock().wall())
