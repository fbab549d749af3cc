"""Messages of the protocol for calls: which are decoded, and how large answers are sent."""

import cbor2
import pytest

from trinamo.base import WireError
from trinamo.wire.calls import (
    FRAME_SIZE,
    FROM_CALLERS,
    FROM_SERVICES,
    PART_SIZE,
    Answer,
    Hello,
    Lost,
    MessageReader,
    OperationCall,
    encode_frames,
    encode_messages,
)
from trinamo.wire.frame import FRAME_SIZE_MAX, encode_frame


@pytest.mark.parametrize("size", [0, PART_SIZE, PART_SIZE + 1, 3 * PART_SIZE, FRAME_SIZE_MAX + 1])
def test_an_answer_of_any_size_arrives_in_small_frames(size: int) -> None:
    sent = [Answer(1, bytes(size)), Answer(2, b"short"), Lost(3)]
    reader = MessageReader(FROM_SERVICES)
    received = []
    for frame in encode_frames(sent):
        assert len(frame) < PART_SIZE + FRAME_SIZE + 100
        received += reader.feed(frame)
    assert received == sent


@pytest.mark.parametrize("accepted", [FROM_CALLERS, FROM_SERVICES])
def test_a_message_that_the_other_side_does_not_send_is_an_error(accepted: frozenset[type]) -> None:
    message = Lost(1) if accepted is FROM_CALLERS else Hello(1, "", "")
    with pytest.raises(WireError, match="unknown message 'call"):
        MessageReader(accepted).feed(encode_messages([message]))


@pytest.mark.slow
def test_any_number_of_short_calls_can_be_sent_at_once() -> None:
    calls = [OperationCall(number, "ListTables", b"{}") for number in range(50_000)]
    assert MessageReader(FROM_CALLERS).feed(encode_messages(calls)) == calls


@pytest.mark.slow
def test_a_frame_with_millions_of_values_is_an_error_before_they_take_memory() -> None:
    frame = encode_frame(cbor2.dumps([["call.call", 1, "PutItem", [[]] * 1_000_000]]))
    with pytest.raises(WireError, match="more than 32768 values"):
        MessageReader(FROM_CALLERS).feed(frame)
