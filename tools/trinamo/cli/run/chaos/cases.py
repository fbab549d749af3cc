"""A case is one recorded request that is worth disturbing. An inquiry tries plans on it, and ends with a finding or none."""

import re
from collections import Counter
from collections.abc import Callable, Generator, Hashable, Iterable, Sequence
from functools import cached_property
from typing import Final, NamedTuple

import attrs

from trinamo.access.pages import has_filter
from trinamo.chaos.behaviours import LAGS
from trinamo.chaos.facts import Path, differing
from trinamo.chaos.reports import finding_of_kind, shown_request
from trinamo.cli.run.chaos.recorder import Plan
from trinamo.cli.run.chaos.traces import Sent, Site, Trace, changes_of, effect_of, volatile_paths
from trinamo.findings.model import Finding, Location, comment_sign
from trinamo.server.layers.callers import HEADER
from trinamo.server.layers.chaos.contrasts import contrasted
from trinamo.server.layers.sources import Sources

_MAY_BE_THE_TEST: Final = (
    f"This request has no {HEADER} header, so it may be the test's own assertion or cleanup."
    f" If it is, send the test's requests with the header '{HEADER}: test-code=1' (docs/sandboxes.md)"
)

_WRITES: Final = re.compile(r"\b(put|update|delete|remove|save|insert|transact)\w*(\(|Item\b)", re.IGNORECASE)

Inquiry = Generator[Plan, Trace, Finding | None]
"""Yields a plan, and is sent the trace of the test under it. In that trace, the test has sent the plan's target."""


@attrs.frozen(eq=False)
class Suite:
    """What all cases share: the undisturbed traces, and the source code."""

    traces: Sequence[Trace]
    sources: Sources

    @cached_property
    def by_site(self) -> dict[Site, list[tuple[Trace, Sent]]]:
        found: dict[Site, list[tuple[Trace, Sent]]] = {}
        for trace in self.traces:
            for sent in trace.sent:
                found.setdefault(sent.site, []).append((trace, sent))
        return found

    @cached_property
    def marks_test_code(self) -> bool:
        """Whether the tests mark their own requests. Any other request then comes from the code under test."""
        return any(sent.is_test_code for trace in self.traces for sent in trace.sent)

    @cached_property
    def wrappers(self) -> set[Location]:
        """The lines that send different operations, such as those of a retry loop. Their callers make the requests."""
        uses = Counter(
            line for line, _ in {(line, site.operation) for site in self.by_site for line in site.lines[:1]}
        )
        return {line for line, count in uses.items() if count > 1}


@attrs.frozen(eq=False)
class Case:
    """`usual` and `again` are the two undisturbed traces of the test. `kinds` are those that the user wants and has not accepted here."""

    suite: Suite
    usual: Trace
    again: Trace
    sent: Sent
    kinds: frozenset[str]

    @property
    def lines(self) -> tuple[Location, ...]:
        return self.sent.site.lines

    @property
    def knows_calls(self) -> bool:
        return bool(self.sent.address.call)

    @property
    def may_write(self) -> bool:
        """Whether the source of the call has a write, which its test may not reach."""
        return bool(self.suite.sources.mentions(self.lines, _WRITES))

    def next_write(self, trace: Trace, read: Sent) -> Sent | None:
        later = [each for each in trace.after(read) if each.address.call == read.address.call]
        return next((each for each in (later if self.knows_calls else later[:1]) if each.wrote), None)

    @cached_property
    def guarded(self) -> list[Sent]:
        """The writes that follow a read of this site in any test."""
        writes = (self.next_write(trace, sent) for trace, sent in self.suite.by_site[self.sent.site])
        return [each for each in writes if each is not None]

    def call_in(self, trace: Trace, length: int | None = None) -> list[Sent]:
        """Return the requests of the case's call, with those of a second caller.

        If calls are unknown, return `length` requests from the disturbed one on, or all the rest.
        """
        if self.knows_calls:
            call = self.sent.address.call
            return [
                each
                for each in trace.sent
                if each.is_replayed or (each.address.call == call and not each.is_test_code)
            ]
        first = trace.find(self.sent.address)
        later = [] if first is None else [first, *trace.after(first)]
        own = [each for each in later if not each.is_replayed and not each.is_test_code][:length]
        return [each for each in trace.sent if each.is_replayed or each in own]

    @cached_property
    def volatile(self) -> set[Path]:
        return volatile_paths(self.usual.sent, self.again.sent)

    def changed_paths(self, trace: Trace, other: Trace | None = None, length: int | None = None) -> set[Path]:
        """Return where the call leaves other data than in another trace, by default the usual one."""
        other = other or self.usual
        # What differed before the disturbance is random too.
        earlier = volatile_paths(trace.before(trace.hit) if trace.hit else (), other.sent)
        left, right = (effect_of(self.call_in(each, length)) for each in (trace, other))
        return differing(left, right, self.volatile | earlier)

    def harm(self, trace: Trace) -> str:
        """Say how a trace is worse than the usual one, if it is."""
        if self.knows_calls and self.changed_paths(trace):
            return "the call left different data"
        return "the test failed" if trace.failed else ""

    def found(
        self,
        kind: str,
        evidence: str,
        *,
        confirmed: bool = True,
        blamed: Sent | None = None,
        related: Iterable[Location] = (),
        compared: tuple[Sequence[Sent], Sequence[Sent]] = ((), ()),
    ) -> Finding:
        """`compared` has the requests whose changes were expected, and those whose changes were seen."""
        blamed, located = blamed or self.sent, self.suite.sources.located
        lines = blamed.site.lines
        # Whether a read may be stale depends on its caller.
        is_shared = (
            kind in LAGS
            and len({each.lines[1:2] for each in self.suite.by_site if each.lines[:1] == lines[:1]}) > 1
        )
        if len(lines) > 1 and (is_shared or lines[0] in self.suite.wrappers):
            lines, related = lines[1:], (lines[0], *related)
        expected, actual = contrasted(changes_of(compared[0]), changes_of(compared[1]), self.volatile)
        # The request has the IDs of the execution whose items are shown.
        shown = next(
            (each for each in compared[1] if each.address == blamed.address and not each.is_replayed), blamed
        )
        is_telling = differing(effect_of(compared[0]), effect_of(compared[1]), self.volatile)
        if not (lines or self.knows_calls or self.suite.marks_test_code):
            evidence = f"{evidence}. {_MAY_BE_THE_TEST}"
            # Tests often read a whole table with one Scan, and applications rarely do.
            confirmed &= blamed.operation != "Scan" or has_filter(blamed.parameters)
        finding = finding_of_kind(
            str(kind),
            confirmed=confirmed,
            comment=comment_sign(lines[0].path) if lines else "",
            evidence=evidence,
            lines=tuple(map(located, lines)),
            related=tuple(located(each) for each in dict.fromkeys(related) if each not in lines),
            request=shown_request(shown.request.operation, shown.parameters),
            expected=expected if is_telling else (),
            actual=actual if is_telling else (),
            table=blamed.accesses[0].name,
            test=self.usual.name,
        )
        return finding if lines else attrs.evolve(finding, accept="")


class Family(NamedTuple):
    """The examination for some kinds of bugs."""

    kinds: frozenset[str]
    situation: Callable[[Case], Hashable]
    """None if a case is not worth an inquiry. Of the cases of a site with the same situation, one is examined."""
    inquire: Callable[[Case], Inquiry]


def amount(count: int) -> int:
    """Return 0, 1 or 2 for no item, one item or several."""
    return min(count, 2)
