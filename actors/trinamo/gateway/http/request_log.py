"""The request log: the last requests of the API, for people who want to see what their program did.

1. It is bounded: `ENTRIES_MAX` requests, and bodies of `BODIES_SIZE_MAX` bytes together. Older ones are dropped.
2. It costs little: two clock readings, a tuple and a count for each request. Bodies are only kept while somebody reads the log,
   that is for `WATCHED_S` after the last reading. A small request is always kept, since its key is read only when it is shown.
3. Background requests (`background.py`) are not logged, since they would hide those of the user.
4. With `--auth`, an account sees only its own requests.
"""

from collections import deque
from collections.abc import Callable, Sequence
from functools import lru_cache
from typing import Any, Final, NamedTuple

import orjson

from trinamo.access.accesses import Access, ApiCall, accesses
from trinamo.access.key_texts import index_text, key_text
from trinamo.access.operations import Trait, row_of
from trinamo.gateway.http.durations import Durations
from trinamo.gateway.http.partial_batches import BATCHES, notes_on_batch
from trinamo.gateway.http.protocol import TARGETS, ApiRequest, Handle, Receipt, ReplyDropped
from trinamo.gateway.http.requests import HttpRequest
from trinamo.model.requests.errors import ApiError, internal_server_error
from trinamo.model.tables.specs import table_address
from trinamo.world import Clock

ENTRIES_MAX: Final = 1_000
BODIES_SIZE_MAX: Final = 16 * 1024 * 1024
BODY_SIZE_MAX: Final = 1024 * 1024  # of one request and its answer
SMALL_REQUEST_MAX: Final = 8 * 1024
WATCHED_S: Final = 10.0  # the console reads every second
_NAME_SIZE_MAX: Final = 1_024  # of a table, which may be an ARN
_CALLER_SIZE_MAX: Final = 16_384  # no more of the header is ever read
_MESSAGE_SIZE_MAX: Final = 4_096
_TABLES_MAX: Final = 3  # that are listed for a batch or a transaction

Outcome = bytes | ApiError | None
"""The body of an answer, an error, or None if the connection was closed without an answer."""


class Subject(NamedTuple):
    """What a request is about. `account` and `region` are empty if the request was refused before they were known."""

    account: str
    operation: str
    table: str
    region: str = ""


@lru_cache(ENTRIES_MAX)
def _subject(account: str, operation: str, table: str, region: str) -> Subject:
    """Most requests have the same subject as an earlier one. `table` may be an ARN."""
    return Subject(account, operation, table_address(table, "", "").name, region)


class Failure(NamedTuple):
    """Why a request has no result."""

    status: int
    error: str
    message: str | None


Entry = tuple[
    float, float, Subject, Failure | None, tuple[str, ...], Receipt | None, str, bytes, bytes, str | None
]
"""When a request began and ended by the monotonic clock, what it was, how it failed, its notes, its receipt, its id in the adviser,
its body if that is small, its caller header and the name of its sandbox. A plain tuple, since each request makes one."""


Observe = Callable[[Subject, float, Failure | None, tuple[str, ...]], None]
"""Is called with each request that has ended, its duration in seconds, and its notes."""


class Bodies(NamedTuple):
    """The JSON texts of a request and of its answer."""

    account: str
    request: bytes
    answer: bytes


class RequestLog:
    """Records requests in the order in which they ended."""

    def __init__(self, clock: Clock, observe: Observe | None = None) -> None:
        self.durations = Durations()
        self.begun = clock.wall()
        """Tells it from the log of an earlier process."""
        self.clock = clock
        self._observe = observe
        self._last = 0
        self._entries: deque[Entry] = deque(maxlen=ENTRIES_MAX)
        self._bodies: dict[int, Bodies] = {}
        self._bodies_size = 0
        self._watched_until = -1.0

    def __repr__(self) -> str:
        return f"<RequestLog requests={self._last} bodies={len(self._bodies)}>"

    async def perform(self, handle: Handle, body: bytes, request: ApiRequest) -> bytes | ApiError:
        """Perform an operation with `handle`, and record it."""
        started = self.clock.monotonic()
        subject = subject_of(request)
        outcome: Outcome = None
        try:
            outcome = await handle(request)
            return outcome
        except ApiError as error:
            outcome = error
            raise
        except ReplyDropped:
            raise
        except Exception:
            outcome = internal_server_error()
            raise
        finally:
            self.add(
                started,
                subject,
                body,
                outcome,
                request.notes,
                request.receipt,
                request.advice_id,
                b"",
                request.sandbox_name,
            )

    def add(
        self,
        started: float,
        subject: Subject,
        request: bytes,
        outcome: Outcome,
        notes: tuple[str, ...] = (),
        receipt: Receipt | None = None,
        advice_id: str = "",
        caller_header: bytes = b"",
        sandbox_name: str | None = None,
    ) -> None:
        """Record a request that began at `started` and has ended now."""
        ended = self.clock.monotonic()
        failure = None if isinstance(outcome, bytes) else _describe(outcome)
        if subject.operation in BATCHES and isinstance(outcome, bytes):
            notes += notes_on_batch(subject.operation, outcome)
        small = request if len(request) <= SMALL_REQUEST_MAX else b""
        caller_header = caller_header and caller_header[:_CALLER_SIZE_MAX]
        self._entries.append(
            (started, ended, subject, failure, notes, receipt, advice_id, small, caller_header, sandbox_name)
        )
        duration = ended - started
        self.durations.add(subject.operation, "OK" if failure is None else failure.error, duration)
        if self._observe is not None:
            self._observe(subject, duration, failure, notes)
        self._last += 1
        if ended < self._watched_until:
            self._keep(Bodies(subject.account, request, _answer_of(outcome)))
        elif self._bodies:
            self._bodies.clear()
            self._bodies_size = 0

    def _keep(self, bodies: Bodies) -> None:
        """Keep the bodies of the last entry, and drop older ones beyond the limit."""
        size = len(bodies.request) + len(bodies.answer)
        if size > BODY_SIZE_MAX:
            return
        self._bodies[self._last] = bodies
        self._bodies_size += size
        while self._bodies_size > BODIES_SIZE_MAX or len(self._bodies) > ENTRIES_MAX:
            dropped = self._bodies.pop(next(iter(self._bodies)))
            self._bodies_size -= len(dropped.request) + len(dropped.answer)

    def show(self, after: int = 0, account: str | None = None) -> dict[str, Any]:
        """Return the requests with a higher number than `after`, the oldest first. Bodies are kept from now on.

        `dropped` counts those that the log does not have any more. `account` limits the requests to those of one account.
        """
        now = self.clock.monotonic()
        self._watched_until = now + WATCHED_S
        started = self.clock.wall() - now
        first = self._last - len(self._entries) + 1
        new = [
            self._tree(number, entry, started)
            for number, entry in enumerate(self._entries, first)
            if number > after and account in (None, entry[2].account)
        ]
        dropped = max(0, first - 1 - after)
        return {
            "log": self.begun,
            "now": started + now,
            "last": self._last,
            "dropped": dropped,
            "requests": new,
        }

    def show_one(self, number: int, account: str | None = None) -> dict[str, Any] | None:
        """Return the request and the answer of one entry as JSON, None if they were not kept, or are not of this account."""
        bodies = self._bodies.get(number)
        if bodies is None or account not in (None, bodies.account):
            return None
        return {
            "log": self.begun,
            "id": number,
            "request": _parse(bodies.request),
            "answer": _parse(bodies.answer),
        }

    def _tree(self, number: int, entry: Entry, clock_start: float) -> dict[str, Any]:
        started, ended, subject, failure, notes, receipt, advice_id, small, caller_header, sandbox_name = (
            entry
        )
        bodies = self._bodies.get(number)
        units, keys = receipt or (None, None)
        parts = _parts_of(subject, small if bodies is None else bodies.request)
        status, error, message = failure or (200, None, None)
        return {
            "id": number,
            "at": clock_start + started,
            "ms": round((ended - started) * 1000, 3),
            "operation": subject.operation,
            "account": subject.account,
            "region": subject.region,
            "table": subject.table,
            "index": index_text(parts),
            "key": key_text(parts, () if keys is None else [each.name for each in keys.attributes]),
            "status": status,
            "error": error,
            "message": message,
            "units": units,
            "bodies": bodies is not None,
            **({"notes": list(notes)} if notes else {}),
            **({"advice_id": advice_id} if advice_id else {}),
            **({"caller_header": caller_header.decode("latin-1")} if caller_header else {}),
            **({"test": sandbox_name} if sandbox_name else {}),
        }


def subject_of(request: ApiRequest) -> Subject:
    """Return what a request is about. Its parameters have not been checked."""
    table = request.parameters.get("TableName")  # a shortcut, so that the fast path does not read the parts
    if type(table) is not str or len(table) > _NAME_SIZE_MAX:
        names = list({part.table.name: None for part in request.accesses if part.table is not None})
        table = ", ".join(names if len(names) <= _TABLES_MAX else [*names[:_TABLES_MAX], "…"])
    return _subject(request.account, request.operation, table, request.region)


def refused_subject(request: HttpRequest) -> Subject:
    """Return the subject of a request that was refused before its parameters were read."""
    target = request.headers.get(request.layout.amz_target) or request.url
    operation = TARGETS.get(target)
    name = target[:_NAME_SIZE_MAX].decode("latin-1") if operation is None else operation.name
    return Subject("", name, "")


def _parts_of(subject: Subject, request: bytes) -> Sequence[Access]:
    """Return the parts of a request for items. One that was rejected before its parameters were read has none."""
    if not subject.account or Trait.ITEMS not in row_of(subject.operation).traits:
        return ()
    parameters = _parse(request)
    return accesses(ApiCall(subject.operation, parameters, "", "")) if isinstance(parameters, dict) else ()


def _describe(outcome: ApiError | None) -> Failure:
    if outcome is None:
        return Failure(0, "no answer", "the connection was closed without a response")
    message = outcome.message
    return Failure(outcome.status, outcome.code, None if message is None else message[:_MESSAGE_SIZE_MAX])


def _answer_of(outcome: Outcome) -> bytes:
    return outcome.body() if isinstance(outcome, ApiError) else outcome or b""


def _parse(body: bytes) -> Any:
    try:
        return orjson.loads(body) if body else None
    except orjson.JSONDecodeError:
        return body.decode("utf-8", "replace")
