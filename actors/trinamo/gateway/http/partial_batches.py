"""Notes for the request log about batches that succeed only in part. Their status is 200, as if all had succeeded."""

from contextlib import suppress
from typing import Final

import orjson

BATCHES: Final = frozenset({"BatchWriteItem", "BatchGetItem", "BatchExecuteStatement"})
_CODES_MAX: Final = 5


def notes_on_batch(operation: str, answer: bytes) -> tuple[str, ...]:
    """Say what a batch has left undone. The answer to a complete batch is only searched, since it may be large."""
    with suppress(
        orjson.JSONDecodeError, AttributeError, KeyError, TypeError
    ):  # an upstream may send anything
        return _notes(operation, answer)
    return ()


def _notes(operation: str, answer: bytes) -> tuple[str, ...]:
    if operation == "BatchExecuteStatement":
        responses = orjson.loads(answer).get("Responses", ()) if b'"Error"' in answer else ()
        codes = [str(each["Error"].get("Code")) for each in responses if each.get("Error")]
        named = ", ".join(sorted(set(codes))[:_CODES_MAX])
        return (f"{_counted(len(codes), 'failed statement')}: {named}",) if codes else ()
    is_write = operation == "BatchWriteItem"
    member = "UnprocessedItems" if is_write else "UnprocessedKeys"
    # An attribute or a table of that name is never an empty object.
    if answer.rfind(f'"{member}":{{}}'.encode()) >= 0 or member.encode() not in answer:
        return ()
    tables = (orjson.loads(answer).get(member) or {}).values()
    left = sum(len(each if is_write else each["Keys"]) for each in tables)
    return (_counted(left, "unprocessed item" if is_write else "unprocessed key"),) if left else ()


def _counted(number: int, noun: str) -> str:
    return f"{number} {noun}{'s' * (number != 1)}"
