"""Waits out failures that outlast the client's own retries, such as the crash of two nodes."""

from collections.abc import Awaitable, Callable
from typing import Final

import trio

from trinamo.client import (
    ClientError,
    DynamoError,
    OutcomeUnknown,
    TransactionCanceled,
    Unprocessed,
    Unreachable,
)

Report = Callable[[str], None]

PAUSE_S: Final = 1.0


async def keep_trying[T](action: Callable[[], Awaitable[T]], report: Report) -> T:
    """Return the result of `action`. It must be idempotent, because an attempt that failed may have taken effect."""
    has_reported = False
    while True:
        try:
            return await action()
        except ClientError as error:
            if not _is_temporary(error):
                raise
            await trio.sleep(PAUSE_S)  # before the report, because Ctrl-C also makes requests fail
            if not has_reported:
                report(f"waiting for the cluster: {error}")
                has_reported = True


def _is_temporary(error: ClientError) -> bool:
    if isinstance(error, TransactionCanceled):
        return all(reason.retryable for reason in error.reasons if reason is not None)
    if isinstance(error, DynamoError):
        return error.retryable
    return isinstance(error, OutcomeUnknown | Unprocessed | Unreachable)
