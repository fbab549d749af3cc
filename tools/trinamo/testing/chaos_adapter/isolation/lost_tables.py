"""Restores a table that the application creates only once in a process, and that a fixture's teardown has discarded.

The application remembers its setup, so it does not repeat that setup in the second pass. Chaos sends the omitted requests instead:
the CreateTable, and the writes that followed it in the same test, up to the first request that the application sends again.

In the ordinary run, `record` notes each table's *setup*, and which tables each test uses. In the second pass, `restore`
runs before a test's first use of each such table. `handle` passes a request on through the cluster's layers, and `engine`
is the database behind them, so that no recorder sees the restoring requests.
"""

from collections import defaultdict
from collections.abc import Awaitable, Callable, Hashable
from typing import Final, NamedTuple

import attrs
import orjson
import trio

from trinamo.access.accesses import tables_of, writes_items
from trinamo.access.operations import Trait, row_of
from trinamo.bugs.findings.model import Location
from trinamo.gateway.http.protocol import ApiRequest, Handle
from trinamo.model.requests.errors import ApiError
from trinamo.model.tables.specs import TableAddress

BYTES_MAX: Final = 16_000_000  # of all steps; after that, only the definitions of tables are recorded

_SETTINGS: Final = ("UpdateTable", "UpdateTimeToLive")

Lines = tuple[Location, ...]
"""The project's lines that lead to a request, the innermost first."""


class _Use(NamedTuple):
    """A way in which a test needs a table: for its items if `lines` is None, or else for a DescribeTable from these lines.

    DescribeTable is told apart by its lines, because some code uses it to check that a table does not exist.
    """

    table: TableAddress
    lines: Lines | None


@attrs.define(eq=False)
class _Step:
    """A request of the ordinary run. It is kept as JSON, because the engine may change parameters in place."""

    lines: Lines
    operation: str
    body: bytes
    is_change: bool
    """Whether it has changed items or settings. Only such steps are sent again."""

    async def send(self, engine: Handle, model: ApiRequest) -> bool:
        """Send it again in the account and Region of `model`. Return whether it has succeeded."""
        parameters = orjson.loads(self.body)
        parameters.pop("ClientRequestToken", None)  # with it, the engine would skip the transaction
        request = attrs.evolve(model, operation=self.operation, parameters=parameters)
        return isinstance(await engine(request), bytes)


@attrs.define(eq=False)
class _Setup:
    """The CreateTable of a table, and the later requests for that table in the same test."""

    test: str
    creation: _Step
    steps: list[_Step] = attrs.Factory(list)

    def omitted_before(self, lines: Lines) -> list[_Step]:
        """Return the steps before the first one from these lines. The application itself sends the rest again."""
        sent_again = (index for index, each in enumerate(self.steps) if each.lines == lines)
        return self.steps[: next(sent_again, None)]


class LostTables:
    """The setups of the ordinary run, and the tables that each test needs. The coroutines run in the cluster's thread."""

    def __init__(self) -> None:
        self.creators: set[str] = set()
        """The names of the functions that have led to a CreateTable."""
        self._first: dict[Hashable, _Setup] = {}
        """The first setup for each table and creating line."""
        self._present: dict[TableAddress, _Setup] = {}
        """The setup of each table that was created last."""
        self._bytes = 0
        self._restoring = trio.Lock()
        self._needed: defaultdict[str, dict[_Use, _Setup | None]] = defaultdict(dict)
        """By test, its uses of tables. The value is None if the table was missing at the first such use."""
        self._unchecked: dict[_Use, _Setup] = {}
        """The uses that need a table, and that the running test has not reached yet."""

    async def record(self, test: str, lines: Lines, handle: Handle, request: ApiRequest) -> bytes | ApiError:
        """Respond to a request of the ordinary run. Note which setup the test relies on, and add the request to its own setups."""
        tables, uses = _tables_of(request), _uses_of(lines, request)
        is_change = request.operation in _SETTINGS or writes_items(request.accesses)
        step = _Step(lines, request.operation, _body_of(request), is_change)
        answer = await handle(request)
        step.is_change &= isinstance(answer, bytes)
        for use in uses:
            self._needed[test].setdefault(use, None if _is_missing(answer) else self._present.get(use.table))
        if request.operation == "CreateTable" and isinstance(answer, bytes):
            # `Examination` does not empty the caches of these functions, because they would then create their tables again.
            self.creators.update(each.function.rpartition(".")[2] for each in lines)
            for table in tables:
                self._present[table] = self._first.setdefault((table, *lines[:1]), _Setup(test, step))
        elif uses or request.operation in _SETTINGS:
            for setup in map(self._present.get, tables):
                if setup is not None and setup.test == test and self._bytes < BYTES_MAX:
                    setup.steps.append(step)
                    self._bytes += len(step.body)
        return answer

    def begin_run(self, test: str) -> None:
        """Call this before a test is set up again."""
        self._unchecked = {use: setup for use, setup in self._needed[test].items() if setup is not None}

    def must_check(self, lines: Lines, request: ApiRequest) -> bool:
        """Whether a request of the second pass may be the first to need a lost table."""
        return bool(self._unchecked) and any(each in self._unchecked for each in _uses_of(lines, request))

    async def restore(
        self,
        lines: Lines,
        engine: Handle,
        request: ApiRequest,
        respond: Callable[[], Awaitable[bytes | ApiError]],
    ) -> bytes | ApiError:
        """Restore the missing tables of a request, and then respond to it."""
        async with self._restoring:  # concurrent requests must wait for the first items
            await self._send_omitted(lines, engine, request)
        return await respond()

    async def _send_omitted(self, lines: Lines, engine: Handle, request: ApiRequest) -> None:
        """Try each CreateTable again. If it succeeds, the table was lost, so its omitted writes are sent too."""
        omitted: list[_Step] = []
        uses = _uses_of(lines, request)
        for use in uses:
            setup = self._unchecked.get(use)
            if setup is not None and await setup.creation.send(engine, request):
                omitted += setup.omitted_before(lines)
        for step in dict.fromkeys(omitted):  # a transaction is a step of each of its tables
            if step.is_change:
                await step.send(engine, request)
        for use in uses:
            self._unchecked.pop(use, None)


def _body_of(request: ApiRequest) -> bytes:
    try:
        return orjson.dumps(request.parameters)
    except orjson.JSONEncodeError:  # it is nested too deeply, so the engine rejects it
        return b"{}"


def _uses_of(lines: Lines, request: ApiRequest) -> list[_Use]:
    if request.operation == "DescribeTable":
        return [_Use(each, lines) for each in _tables_of(request)]
    if Trait.ITEMS in row_of(request.operation).traits:
        return [_Use(each, None) for each in _tables_of(request)]
    return []


def _is_missing(answer: bytes | ApiError) -> bool:
    return isinstance(answer, ApiError) and answer.code == "ResourceNotFoundException"


def _tables_of(request: ApiRequest) -> list[TableAddress]:
    return list(tables_of(request.accesses).values())
