"""Ways to disturb every request that control loops send. Requests of clients and of tests are left alone."""

import sys
from collections import Counter

import attrs
import trio

from trinamo import supervisor
from trinamo.base import DeadlineExceeded, OutcomeUnknown
from trinamo.cluster import Router
from trinamo.cluster.records import COUNTERS_KEY
from trinamo.model.tables.specs import Tag
from trinamo.partition.messages.requests import CompareAndSwap
from trinamo.supervisor.loop.control_loop import ControlLoop
from trinamo.supervisor.loop.worker_set import Worker

_FOLDER = supervisor.__file__.removesuffix("__init__.py")


def _callers():
    """Yield the frames of this task and then of its parents, since a worker may send requests in parallel."""
    frame, task = sys._getframe(1), trio.lowlevel.current_task()
    while frame is not task.coro.cr_frame:
        frame = frame.f_back
        yield frame
    # A test's task has no worker above it.
    while task.coro.cr_frame.f_globals["__name__"].startswith("trinamo."):
        task = task.parent_nursery.parent_task
        yield from reversed([frame for frame, _ in task.iter_await_frames()])


def find_sender():
    """Return the class of the worker or control loop that sends the present request, and the lines that lead to it."""
    lines = []
    for frame in _callers():
        if frame.f_code.co_filename.startswith(_FOLDER):
            lines.append((frame.f_code.co_filename, frame.f_lineno))
            sender = (
                frame.f_locals.get("self") if frame.f_code.co_name in ("run", "attempt", "_attempt") else None
            )
            if isinstance(sender, Worker | ControlLoop):
                return type(sender), tuple(lines)
    return None, tuple(lines)


class Failures:
    """Fails the first and the third request of each call site, so that also a later page fails."""

    is_performed = False

    def __init__(self, monkeypatch, scene):
        self.workers, self._sent, call = set(), Counter(), Router.call

        async def call_or_fail(router, route, request, *more):
            worker, lines = find_sender()
            if not lines or not self._fails((lines, type(request)), route):
                return await call(router, route, request, *more)
            self.workers.add(worker)
            if not self.is_performed:
                raise DeadlineExceeded("the test has failed this request")
            await call(router, route, request, *more)
            raise OutcomeUnknown("the test has dropped this response")

        monkeypatch.setattr(Router, "call", call_or_fail)

    def _fails(self, site, route):
        self._sent[site] += 1
        return self._sent[site] in (1, 3)

    def check(self):
        assert self.workers


class UnevenFailures(Failures):
    """Fails each call site's first request to a table's first partition, and its second request to the other partitions.

    So if requests are sent in parallel, later keys get ahead of earlier ones, whichever task runs first.
    """

    def _fails(self, site, route):
        is_first = not route.start.strip(b"\x00")
        self._sent[site, is_first] += 1
        return self._sent[site, is_first] == (1 if is_first else 2)


class LostResponses(Failures):
    """Performs these requests, and drops their responses."""

    is_performed = True


class LostRaces:
    """Adds a tag to all tables just before the compare-and-swap of a control loop. Its next attempt is left alone."""

    def __init__(self, monkeypatch, scene):
        self._catalog, self._tags = scene.cluster.nodes[0].catalog, {}
        attempts, call = Counter(), Router.call

        async def call_second(router, route, request, *more):
            is_change = isinstance(request, CompareAndSwap) and request.expected[0][0] == COUNTERS_KEY
            if is_change and not self._is_tagging() and (site := find_sender()[1]):
                attempts[site] += 1
                if attempts[site] % 2:
                    await self._tag_all(Tag(f"race{attempts.total()}", ""))
            return await call(router, route, request, *more)

        monkeypatch.setattr(Router, "call", call_second)

    def _is_tagging(self):
        frame = sys._getframe()
        while frame is not None and frame.f_code is not self._tag_all.__code__:
            frame = frame.f_back
        return frame is not None

    async def _tag_all(self, tag):
        def tagged(spec):
            return spec and attrs.evolve(spec, tags=(*spec.tags, tag))

        for table in [each for each in self._catalog.view.tables.values() if each.is_visible]:
            await self._catalog.update(
                table.table_id,
                lambda now: attrs.evolve(now, spec=tagged(now.spec), next_spec=tagged(now.next_spec)),
            )
            self._tags.setdefault(table.table_id, set()).add(tag)

    def check(self):
        """No loser has overwritten the change that won."""
        assert self._tags
        for table in self._catalog.view.tables.values():
            if table.is_visible:
                assert self._tags.get(table.table_id, set()) <= {*table.target_spec.tags}, table.spec.name
