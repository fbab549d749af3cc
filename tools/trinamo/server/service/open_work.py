"""Ends the requests and the calls of trigger functions that are in progress in one process.

Otherwise a late write of one test could reach the tables of the next. Before tables are copied or replaced,
`trinamo.server.control.quiescence` performs these steps in every process:

    hold calls           lets the running calls of functions end, and starts no new ones
    finish writes        waits for the open writes, and may cancel those that take too long
    release calls        ends the hold
    catch up triggers    lets the triggers process their records, before a copy or an advance of the clock

A step affects only the work in its `places`, which are pairs of an account and a Region.
"""

from functools import partial
from typing import Any

from trinamo.access.namespaces import Namespace
from trinamo.base.log import Logger
from trinamo.gateway.http.protocol import ApiRequest
from trinamo.server.control.open_requests import DRAIN_S, OpenRequests
from trinamo.server.control.quiescence import Places
from trinamo.server.rpc import Function
from trinamo.server.sandboxes.first_use import named_by
from trinamo.server.triggers.call_hold import Caller
from trinamo.server.triggers.triggers import Triggers

_log = Logger("trinamo.server")


class OpenWork:
    """The steps, in `functions`. `account` is that of the triggers that name none.

    `is_remote` says that another endpoint gets the requests.
    """

    def __init__(
        self,
        requests: OpenRequests,
        triggers: Triggers,
        namespace: Namespace,
        account: str,
        *,
        is_remote: bool,
    ) -> None:
        self._requests = requests
        self._triggers = triggers
        self._namespace = namespace
        self._account = account
        self._is_remote = is_remote
        self.functions: dict[str, Function] = {
            "hold calls": self._hold_calls,
            "finish writes": self._finish_writes,
            "release calls": self._release_calls,
            "catch up triggers": self._catch_up,
        }

    def __repr__(self) -> str:
        return f"<OpenWork {self._requests!r} {self._triggers.hold!r}>"

    def stop(self) -> None:
        """Stop the triggers before the ports close. A function would fail after that, and use up the retries of its records."""
        self._triggers.stop()

    async def _hold_calls(self, call: dict[str, Any]) -> dict[str, bool]:
        """Hold the calls of functions under the `id`, and say whether any are held, and whether requests are still
        open.

        If neither holds in any process, the caller leaves out the later steps.
        """
        places = call["places"]
        # End the injected delays of open requests first, since a running function may wait for such a request.
        self._requests.end_delays(partial(self._touches, places))
        is_held = await self._triggers.begin_hold(
            call["id"], partial(self._may_write, places), interrupts_added=call["ends_triggers"]
        )
        return {
            "is_held": is_held,
            "has_requests": self._requests.has_unfinished(partial(self._touches, places)),
        }

    async def _finish_writes(self, call: dict[str, Any]) -> list[str]:
        """Wait for the open writes, and return the names of the tables whose writes have not ended in time."""
        late = await self._requests.finish(partial(self._touches, call["places"]))
        # A `background` request comes from the server itself, such as a trigger or `--init`, and not from a test.
        late = [each for each in late if not each.background]
        if not late:
            return []
        tables = sorted({name for each in late for name in named_by(each)})
        # Another endpoint would perform a canceled write anyway, and its table would be missing from the run's record.
        if call["cancels"] and not self._is_remote:
            _log.warning("canceled writes in progress", tables=", ".join(tables), limit_s=DRAIN_S)
            identities = set(map(id, late))
            await self._requests.cancel(lambda request: id(request) in identities)
        else:
            _log.warning("stopped waiting for writes in progress", tables=", ".join(tables), limit_s=DRAIN_S)
        return tables

    async def _release_calls(self, call: dict[str, Any]) -> None:
        self._triggers.end_hold(call["id"])

    async def _catch_up(self, call: dict[str, Any]) -> None:
        """Before a copy, `call` has `places`. Before an advance of the clock by `seconds`, it has none."""
        if "places" in call:
            await self._triggers.catch_up(partial(self._may_write, call["places"]))
        else:
            await self._triggers.prepare_advance(call.get("seconds"))

    def _touches(self, places: Places, request: ApiRequest) -> bool:
        """Whether a request uses a table in one of the places. If it names no table, its own account and Region count."""
        named = [
            (part.table.account, part.table.region) for part in request.accesses if part.table is not None
        ]
        return any(self._is_among(places, *each) for each in named or [(request.account, request.region)])

    def _may_write(self, places: Places, caller: Caller) -> bool:
        """Whether a trigger's function may write to one of the places. It may use any table of its account, in any Region."""
        return self._is_among(places, caller.account or self._account, None)

    def _is_among(self, places: Places, account: str, region: str | None) -> bool:
        """Whether a place covers an account and a Region. A place for any account does not cover a sandbox."""
        # A place has the account and the Region that the catalog uses, which differ from a client's with `--shared`.
        # None means any, both in a place and in `region`.
        stored_account, stored_region = self._namespace.locate_scope(account, region)
        accounts = (account,) if self._namespace.is_sandbox(account) else (None, stored_account)
        regions = [place[1] for place in places if place[0] in accounts]
        return any(region is None or each in (None, stored_region) for each in regions)
