"""Says what chaos has examined and what it has not.

A trace's `flaw` is the reason why its test could give no verdict.
"""

from collections.abc import Collection, Iterator, Mapping
from pathlib import Path
from typing import Final

from trinamo.base.text import printable
from trinamo.bugs.chaos.coverage import REASONS, Coverage
from trinamo.bugs.chaos.records.reasons import Reason
from trinamo.bugs.findings.accounts import Account
from trinamo.bugs.findings.text import LISTED_MAX, counted
from trinamo.cli.run.chaos_adapter.recorder import TestId
from trinamo.server.layers.callers import HEADER
from trinamo.server.repeats.traces import Trace

MAY_BE_THE_TEST: Final = (
    f"This request has no {HEADER} header, so it may be the test's own assertion or cleanup."
    f" If it is, send the test's requests with the header '{HEADER}: test-code=1'"
)
"""Added to a finding without lines if no request of the run was marked as test code."""

_FLAWS: Final = {
    Reason.FAILED: "failed without chaos",
    Reason.FLAKY: "passed once and failed once without chaos",
    Reason.SKIPPED: "reported the outcome skipped",
    Reason.FAULTS: "ran with injected faults",
    Reason.SIZE: "sent too many requests",
}
"""The reasons for which a whole test is skipped. Each text ends the line "skipped 2 tests that …"."""


def account_of(
    coverage: Coverage,
    tests: Mapping[TestId, Trace],
    executions: int,
    mocked: set[str],
    unrepeated: Mapping[str, str],
    *,
    has_all_kinds: bool,
) -> Account:
    """`executions` counts the hidden ones, and `mocked` names the examined tests with mocks."""
    examined = sum(not each.flaw and any(map(coverage.has_examined, each.sites)) for each in tests.values())
    examined += len(mocked - {each.name for each in tests.values()})
    skipped = sum(each.flaw in _FLAWS for each in tests.values())
    remarks = list(coverage.remarks(has_all_kinds=has_all_kinds))
    if unknown := {site for each in tests.values() for site in each.sites if not site.lines}:
        remarks.append(f"finds fewer bugs at {counted(len(unknown), 'site')} without a known line of code")
    return Account(
        f"chaos examined {counted(examined, 'test')} and {counted(len(coverage.examined), 'request site')} in {counted(executions, 'extra execution')}",
        [*_details(coverage, tests, executions), *_fallback_lines(coverage, unrepeated)],
        [counted(skipped, "test")] * bool(skipped) + list(coverage.gaps()),
        remarks,
        has_errors=bool(coverage.errors),
    )


def _details(coverage: Coverage, tests: Mapping[TestId, Trace], executions: int) -> Iterator[str]:
    for flaw, text in _FLAWS.items():
        if names := [each.name for each in tests.values() if each.flaw == flaw]:
            yield f"  skipped {counted(len(names), 'test')} that {text}"
            yield from (f"    {name}" for name in names[:LISTED_MAX] if name)
    yield from coverage.lines()
    if executions > 1 and not all(each.has_sandbox for each in tests):
        yield "  without sandboxes, an execution disturbs only one request"
    yield from _missing_lines(tests.values())


def _missing_lines(tests: Collection[Trace]) -> Iterator[str]:
    """Say which sites have no known line of code, because their requests lack the caller header."""
    unknown = {site: each.name for each in tests for site in each.sites if not site.lines}
    if unknown and any(site.lines for each in tests for site in each.sites):
        yield f"  chaos knows no line of code for {counted(len(unknown), 'request site')}, and finds fewer bugs there"
        named = sorted({site.operation + (test and f" in {test}") for site, test in unknown.items()})
        yield from (f"    {each}" for each in named[:LISTED_MAX])
    elif unknown:
        yield f"  without the header {HEADER}, chaos cannot tell test code from other code, and finds fewer bugs"
        if Path("package.json").is_file():
            yield "  for Vitest, Jest, Mocha, AVA and node:test, the npm package trinamo adds sandboxes and the header"


def _fallback_lines(coverage: Coverage, unrepeated: Mapping[str, str]) -> Iterator[str]:
    """Name the sites that only reruns have examined. Reruns take longer, and cannot see the result of a call.

    `unrepeated` has the reason for each site whose calls the adapter could not repeat.
    """
    short = coverage.short_names()
    for reason in sorted(set(unrepeated.values())):
        if names := sorted(name for name in coverage.examined if unrepeated.get(name) == reason):
            yield f"  reran whole tests for {counted(len(names), 'request site')}: {REASONS.get(reason, reason)}"
            yield from (f"    {printable(short.shorten(name))}" for name in names[:LISTED_MAX])
