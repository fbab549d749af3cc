"""Shows the requests of clients to the adviser (docs/bugs/adviser.md). It is imported when somebody asks for advice."""

import itertools
import math
from collections.abc import Awaitable, Callable
from contextlib import suppress
from typing import Any, Final

import orjson

from trinamo.access.accesses import Access, ApiCall, accesses, tables_of
from trinamo.access.expression_form import with_expressions
from trinamo.access.operations import Trait, changes_tables, row_of
from trinamo.access.pages import start_of
from trinamo.access.schemas import TableSchema
from trinamo.base.log import Logger
from trinamo.bugs.advice.adviser import Adviser, conclude
from trinamo.bugs.advice.exchanges import SeenExchange, TableFacts
from trinamo.bugs.advice.findings import Recent, accepted_rules
from trinamo.bugs.findings.senders import RequestReference, Sender
from trinamo.gateway.caller import DEFAULT_ACCOUNT
from trinamo.gateway.http.protocol import ApiRequest, Handle
from trinamo.model.requests.errors import ApiError
from trinamo.model.tables.specs import TableAddress
from trinamo.server.calls import call
from trinamo.server.layers.callers import read_sender
from trinamo.usage.prices import Prices
from trinamo.world import Clock

FACTS_S: Final = 5.0  # a restore or another client of an upstream may replace a table unseen

FindSender = Callable[[ApiRequest], Sender | None]
"""Says who has sent a request. None means that the adviser is not to see it."""

_log = Logger("trinamo.advice")


def sender_from_header(request: ApiRequest) -> Sender:
    return _sender(request.caller_header, request.sandbox_name, request.account)


def _sender(header: bytes, sandbox_name: str | None, account: str) -> Sender:
    sender, sandbox = read_sender(header, sandbox_name), "" if sandbox_name is None else account
    return sender._replace(accepted=accepted_rules(sender.accepted), sandbox=sandbox)


class Watcher:
    """The layer, and the adviser of this process. `engine` describes tables."""

    def __init__(
        self, engine: Handle, clock: Clock, prices: Prices, find_sender: FindSender = sender_from_header
    ) -> None:
        self.adviser = Adviser(prices)
        self.pass_on: Callable[[dict[str, Any]], Awaitable[bool]] | None = None
        """Gives an observation to another process. Returns False if this one is to take it."""
        self.wall: Callable[[], float] = clock.wall
        """The time by which items expire."""
        self._engine = engine
        self._clock = clock
        self._prices = prices
        self._find_sender = find_sender
        self._numbers = itertools.count(1)
        self._facts: Recent[tuple[TableAddress, str], tuple[float, TableFacts]] = Recent()
        self._warned: Recent[TableAddress, bool] = Recent()

    async def layer(self, handle: Handle, request: ApiRequest) -> bytes | ApiError:
        watched = Trait.ITEMS in row_of(request.operation).traits or changes_tables(request.operation)
        sender = self._find_sender(request) if watched and not request.background else None
        if sender is None:
            return await handle(request)
        if request.large:  # parsing it again would hold up other clients
            if not sender.is_test_code:
                await self._show({"large": True}, sender)
            return await handle(request)
        try:
            began, body = self._clock.monotonic(), orjson.dumps(request.parameters)
        except orjson.JSONEncodeError:  # nested so deeply that the operation refuses it
            return await handle(request)
        # With the time, it differs from those of other processes and advisers. A sandbox's adviser may have given it one.
        request.advice_id = request.advice_id or f"{round(began * 1e6):x}-{next(self._numbers)}"
        is_next_page = start_of(request.parameters) is not None
        try:
            answer = await handle(request)
        except ApiError as error:
            answer = error
        seen = {
            "id": request.advice_id,
            "operation": request.operation,
            "account": request.account,
            "region": request.region,
            "request": body,
            "answer": answer if isinstance(answer, bytes) else b"{}",
            "seconds": self._clock.monotonic() - began,
            "caller": (request.caller_header, request.sandbox_name),
        }
        if isinstance(answer, ApiError):
            if sender.scope is None or not (answer.status >= 500 or is_next_page):
                return answer
            seen["error"] = {"code": answer.code, "message": answer.message, "status": answer.status}
        await self._show(seen, sender)
        return answer

    async def _show(self, seen: dict[str, Any], sender: Sender) -> None:
        if self.pass_on is None or not await self.pass_on(seen):
            await self.observe(seen, sender)

    async def observe(self, seen: dict[str, Any], sender: Sender | None = None) -> None:
        """Judge what a layer has seen. Without a `sender`, it comes from another process."""
        if "large" in seen:
            self.adviser.skip_large()
            return
        if changes_tables(seen["operation"]):
            self._facts = Recent()
            return
        try:
            header, sandbox_name = seen["caller"]
            sender = sender or _sender(header, sandbox_name, seen["account"])
            sender = sender._replace(request=RequestReference(seen["id"], seen["operation"]))
            error = ApiError(**seen["error"]) if "error" in seen else None
            began, request = self._clock.monotonic() - seen["seconds"], orjson.loads(seen["request"])
            tables: dict[str, TableFacts] = {}
            parts = accesses(ApiCall(seen["operation"], request, seen["account"], seen["region"]))
            for name, address in tables_of(parts).items():
                try:
                    tables[name] = await self._facts_of(address, sender)
                except ApiError as problem:
                    self._warn_once(address, problem)
            schemas = {name: facts.schema for name, facts in tables.items()}
            parts = [with_expressions(each, schemas.get(each.name)) for each in parts]
            if sender.sandbox:
                parts = [_outside_of_sandbox(each, sender) for each in parts]
            answer, ended = orjson.loads(seen["answer"]), self._clock.monotonic()
            now = self.wall() if any(each.expiry for each in tables.values()) else 0.0
            self.adviser.see(
                SeenExchange(
                    seen["operation"], request, answer, sender, began, ended, parts, tables, now, error
                )
            )
        except Exception:  # noqa: BLE001 - advice must never fail a request
            _log.exception("request not checked by the adviser", operation=seen["operation"])

    def _warn_once(self, table: TableAddress, error: ApiError) -> None:
        was_deleted = error.code == "ResourceNotFoundException"
        if not was_deleted and self._warned.get(table) is None:
            self._warned.set(table, True)
            _log.warning(
                "no advice for a table that cannot be described", table=table.name, reason=str(error)
            )

    async def _facts_of(self, address: TableAddress, sender: Sender) -> TableFacts:
        now, known = self._clock.monotonic(), self._facts.get((address, sender.test))
        if known is not None and now - known[0] < FACTS_S:
            return known[1]
        table, time_to_live = (await self._describe("DescribeTable", address))["Table"], {}
        with suppress(ApiError):  # another engine may lack the operation
            time_to_live = (await self._describe("DescribeTimeToLive", address))["TimeToLiveDescription"]
        expires = time_to_live.get("TimeToLiveStatus") in ("ENABLED", "ENABLING")
        expiry = time_to_live["AttributeName"] if expires else None
        facts = TableFacts(_original(address, sender), TableSchema.of(table), expiry)
        return self._facts.set((address, sender.test), (now, facts))[1]

    async def _describe(self, operation: str, table: TableAddress) -> Any:
        return await call(self._engine, operation, {"TableName": table.name}, (table.account, table.region))

    def end_tests(self, sandbox: str) -> None:
        """Conclude the tests that have used a sandbox so far, and forget its tables."""
        self.adviser.end_tests(sandbox)
        for key in [key for key in self._facts.entries if key[0].account == sandbox]:
            self._facts.pop(key)

    def advice(self, *, is_final: bool = False) -> dict[str, Any]:
        """If it `is_final`, follow-ups that are still missing are findings."""
        now = math.inf if is_final else self._clock.monotonic()
        return conclude([self.adviser.observations(now)], self._prices)


def _original(table: TableAddress, sender: Sender) -> TableAddress:
    """The copies of a table in all sandboxes count as one, so that a mistake is one finding."""
    return table._replace(account=DEFAULT_ACCOUNT) if sender.sandbox else table


def _outside_of_sandbox(part: Access, sender: Sender) -> Access:
    return part if part.table is None else part._replace(table=_original(part.table, sender))
