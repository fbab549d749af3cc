"""The request log of a cluster with several processes.

Each process logs the requests that it receives. The one that performs control requests fetches what is new in all logs whenever
somebody reads, and numbers it in the order in which it ended. Bodies stay where they are.
"""

from collections import deque
from typing import NamedTuple

import trio

from trinamo.base import NodeId, OperatingError, Tree
from trinamo.gateway.http.request_log import ENTRIES_MAX, RequestLog
from trinamo.server.rpc import Processes


class _Fetched(NamedTuple):
    """A request as its log shows it, with the process and the log that have its bodies."""

    number: int
    node: NodeId
    log: float
    tree: Tree


class MergedRequests:
    """Answers `GET /_trinamo/requests` as `RequestLog` does."""

    def __init__(self, log: RequestLog, processes: Processes) -> None:
        self._log = log
        self._processes = processes
        self._fetched: deque[_Fetched] = deque(maxlen=ENTRIES_MAX)
        self._cursors: dict[str, tuple[float, int]] = {}  # by node: its log, and the last number in it
        self._last = 0
        self._turn = trio.Lock()
        processes.functions |= {"new requests": self._new_here, "bodies": self._bodies_here}

    async def show(self, after: int, account: str | None) -> Tree:
        async with self._turn:
            now = await self._fetch()
        new = [each for each in self._fetched if each.number > after]
        return {
            "log": self._log.begun,
            "now": now,
            "last": self._last,
            "dropped": max(0, self._last - after - len(new)),
            "requests": [
                each.tree | {"id": each.number} for each in new if account in (None, each.tree["account"])
            ],
        }

    async def _fetch(self) -> float:
        others = await self._processes.call_others("new requests", cursors=self._cursors)
        logs = [await self._new_here({"cursors": self._cursors}), *others]
        new = []
        for log in logs:
            self._cursors[log["node"]] = log["log"], log["last"]
            self._last += log["dropped"]
            new += [(log, tree) for tree in log["requests"]]
        for log, tree in sorted(new, key=lambda each: each[1]["at"] + each[1]["ms"] / 1000):
            self._last += 1
            self._fetched.append(_Fetched(self._last, log["node"], log["log"], tree))
        return float(logs[0]["now"])

    async def show_one(self, number: int, account: str | None) -> Tree:
        found = next((each for each in self._fetched if each.number == number), None)
        if found is None:
            return {}
        asked = {"log": found.log, "id": found.tree["id"], "account": account}
        try:
            if found.node == self._processes.node:
                bodies = await self._bodies_here(asked)
            else:
                bodies = await self._processes.call(found.node, "bodies", **asked)
        except OperatingError:
            return {}
        return {} if bodies is None else bodies | {"log": self._log.begun, "id": number}

    async def _new_here(self, parameters: Tree) -> Tree:
        node, log = self._processes.node, self._log
        known, last = parameters["cursors"].get(node, (None, 0))
        shown = log.show(last if known == log.begun else 0)  # otherwise the process has started again
        return shown | {"node": node}

    async def _bodies_here(self, parameters: Tree) -> Tree | None:
        if parameters["log"] != self._log.begun:
            return None
        return self._log.show_one(parameters["id"], parameters["account"])
