"""Ways to disturb every request that control loops send. Requests of clients and of tests are left alone."""

import sys
from collections import Counter

import attrs

from trinamo import supervisor
from trinamo.base import DeadlineExceeded, OutcomeUnknown
from trinamo.cluster import Router
from trinamo.cluster.records import COUNTERS_KEY
from trinamo.model.tables.specs import Tag
from trinamo.partition.messages.requests import CompareAndSwap

_FOLDER = supervisor.__file__.removesuffix("__init__.py")


def _call_site():
    """Return the lines of the supervisor package that lead to the present request."""
    frame, lines = sys._getframe(), []
    while frame is not None:
        if frame.f_code.co_filename.startswith(_FOLDER):
            lines.append((frame.f_code.co_filename, frame.f_lineno))
        frame = frame.f_back
    return tuple(lines)


class Failures:
    """Fails the first and the third request of each call site, so that also a later page fails."""

    is_performed = False

    def __init__(self, monkeypatch, cluster):
        self.count, sent, call = 0, Counter(), Router.call

        async def call_or_fail(router, route, request, *more):
            site = _call_site(), type(request)
            sent[site] += 1
            if not site[0] or sent[site] not in (1, 3):
                return await call(router, route, request, *more)
            self.count += 1
            if not self.is_performed:
                raise DeadlineExceeded("the test has failed this request")
            await call(router, route, request, *more)
            raise OutcomeUnknown("the test has dropped this response")

        monkeypatch.setattr(Router, "call", call_or_fail)

    def check(self):
        assert self.count


class LostResponses(Failures):
    """Performs these requests, and drops their responses."""

    is_performed = True


class LostRaces:
    """Adds a tag to all tables just before the compare-and-swap of a control loop. Its next attempt is left alone."""

    def __init__(self, monkeypatch, cluster):
        self._catalog, self._tags = cluster.nodes[0].catalog, {}
        attempts, call = Counter(), Router.call

        async def call_second(router, route, request, *more):
            is_change = isinstance(request, CompareAndSwap) and request.expected[0][0] == COUNTERS_KEY
            if is_change and not self._is_tagging() and (site := _call_site()):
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
