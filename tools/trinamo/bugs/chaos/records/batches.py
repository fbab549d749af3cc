"""Finds the batch of stream records or queue messages that a call gets, by the members that Lambda gives them."""

from collections.abc import Iterator, Mapping
from enum import Enum, auto
from typing import Any, Final

from trinamo.bugs.chaos.records.arguments import Place, places, scalars
from trinamo.bugs.chaos.records.runs import Run

RECORDS: Final = "Records"
"""The member of Lambda's event that has the batch."""
_CHANGE: Final = frozenset({"Keys", "NewImage", "OldImage"})


class Arrival(Enum):
    """How a batch reaches a call. Earlier members show better that Lambda would deliver it twice."""

    EVENT = auto()
    """`handler({"Records": [{"dynamodb": …}]})`"""
    EVENT_OBJECT = auto()
    """The same event as an object, as Powertools' `event_source` and `event_parser` pass it."""
    QUEUE_EVENT = auto()
    """`handler({"Records": [{"messageId": …}]})`"""
    LIST = auto()
    """`process(records)`, or `Processor(records).run()`."""


def arrival_of(arguments: Any, opened: Any, usual: Run) -> Arrival | None:
    """Return how a call gets a batch, if it does. A single record may come from a caller that drops duplicates."""
    found = {_arrival(place, record, Arrival.EVENT) for place, record in _records(arguments)}
    for place, record in _records(opened):
        is_in_attribute = len(place) > 2 and place[-2] != RECORDS
        # Not every method of an object that keeps records processes them.
        if not is_in_attribute or _is_written(record, usual):
            found.add(_arrival(place, record, Arrival.EVENT_OBJECT))
    return next((each for each in Arrival if each in found), None)


def is_record(members: Mapping[Any, Any], *, is_in_event: bool) -> bool:
    """Whether these are the members of a stream record or of an SQS message. A chat's message may have a `messageId` too."""
    is_message = "receiptHandle" in members or (is_in_event and "messageId" in members)
    source = members.get("eventSource")
    is_of_queue = is_message or (type(source) is str and source == "aws:sqs")
    return is_of_queue or ("dynamodb" in members and (is_in_event or _has_a_change(members)))


def _has_a_change(members: Mapping[Any, Any]) -> bool:
    """Whether the member `dynamodb` is that of a stream record. In another object, it may be a client."""
    change = members["dynamodb"]
    return "eventID" in members or (type(change) is dict and not _CHANGE.isdisjoint(change))


def _records(value: Any) -> Iterator[tuple[Place, dict[str, Any]]]:
    for place, each in places(value):
        is_element = len(place) > 1 and isinstance(place[-1], int)
        if is_element and isinstance(each, dict) and is_record(each, is_in_event=place[-2] == RECORDS):
            yield place, each


def _arrival(place: Place, record: dict[str, Any], of_stream_event: Arrival) -> Arrival:
    if place[-2] != RECORDS:
        return Arrival.LIST
    return of_stream_event if "dynamodb" in record else Arrival.QUEUE_EVENT


def _is_written(record: dict[str, Any], run: Run) -> bool:
    """Whether a write has a value of the record. A single character may be there by chance."""
    sent = " ".join(scalars([part.members for each in run.requests if each.wrote for part in each.accesses]))
    return any(len(each) > 1 and each in sent for each in scalars(record))
