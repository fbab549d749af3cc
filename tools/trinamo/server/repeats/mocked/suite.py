"""Keeps mocked calls apart from real ones, so that they use up no check and confirm no finding.

An adapter shows each mocked call to `MockedSuite.check`, which validates its requests and says whether it is worth
repeating. The repeats add their findings to this suite too. It passes them on to the real suite as advice, unless a test
with a real table covers the same site. At the end, `close` hands over the coverage.
"""

from collections.abc import Iterable, Iterator, Sequence
from contextlib import contextmanager
from typing import Final

import attrs

from trinamo.access.accesses import Access
from trinamo.base import Tree
from trinamo.bugs.chaos.coverage import Coverage, name_of
from trinamo.bugs.chaos.deployment.audit import TABLE
from trinamo.bugs.chaos.experiments import ExaminedCall, Subject, Verdict
from trinamo.bugs.chaos.outcomes.evidence import finding_of
from trinamo.bugs.chaos.records.reasons import Reason
from trinamo.bugs.chaos.records.runs import Request, Site
from trinamo.bugs.chaos.rules import KINDS
from trinamo.bugs.chaos.rules.invalid_request import INVALID
from trinamo.bugs.chaos.rules.unprojected_attribute import UNPROJECTED, surplus
from trinamo.bugs.chaos.selection.turns import Demand
from trinamo.bugs.chaos.suite import Suite
from trinamo.bugs.findings.model import Finding
from trinamo.faults.behaviors import BATCHES, PAGES
from trinamo.server.repeats.mocked.exchanges import PLACEHOLDER, UNNAMED, Exchange, with_items
from trinamo.server.repeats.mocked.provenance import OwnPart, is_placeholder, own_parts
from trinamo.server.repeats.mocked.replay import BATCHED, PAGED, made_up_schema
from trinamo.server.repeats.mocked.validation import error_of, is_made_up
from trinamo.server.repeats.performer import request_of

EXCHANGES_MAX: Final = 200  # of one call

_ANY_KEY: Final = {"S": PLACEHOLDER, "N": "1", "B": "AQ=="}
"""A value that has all three types of keys at once."""


class MockedSuite(Suite):
    """Passes its findings on to the `real` suite, as advice."""

    def __init__(self, real: Suite) -> None:
        super().__init__()
        self._real = real
        self.tests: set[str] = set()
        """The tests that have shown a mocked call to `check`."""
        # Both suites share the sites that handle a cursor or unprocessed items, so that they blame the same lines.
        self.reading_remainders = real.reading_remainders
        self.is_out_of_time = lambda: real.is_out_of_time()  # the budget may begin later

    def check(
        self, subject: Subject, exchanges: Sequence[Exchange], obstacle: Reason | str
    ) -> Subject | None:
        """Validate the requests of an ordinary call. Return the subject for a `MockedExamination` if the call can be repeated.

        `obstacle` is the reason why the adapter cannot repeat the call, or "".
        """
        self.tests.add(subject.test)
        requests = list(map(_request_of, exchanges))
        # Map each request to the code's own part of it, without the values that came from the mock (provenance.py).
        own_requests = dict(zip(requests, map(_judged, own_parts(exchanges)), strict=True))
        deployable = [
            _with_any_types(each) for each in own_requests.values() if each and _is_deployable(each)
        ]
        self._real.check_deployment(deployable, subject.test, can_confirm=False)
        kinds = (PAGES | BATCHES | {UNPROJECTED}).intersection(subject.kinds)
        # A request has a made-up schema only if repeats can vary its response. Such a site is listed until they have.
        variable_requests = [each for each in requests if kinds and made_up_schema(each)]
        self.observe(variable_requests)
        self.coverage.skip((each.site for each in variable_requests), obstacle or Reason.UNREACHED)
        for request in (each for each in requests if not each.error):  # a test may expect the rejection
            if own_request := own_requests[request]:
                self._validate(subject, own_request)
            # Pages and batches need repeats. For any other request, the validation is the whole examination.
            if kinds and request.operation in PAGED + BATCHED:
                self.coverage.skipped.setdefault(name_of(request.site), obstacle or Reason.MOCK)
            else:
                self.coverage.examined.add(name_of(request.site))
        if obstacle or not variable_requests:
            return None
        # Without arguments, no rule varies them.
        return attrs.evolve(subject, kinds=kinds, original=requests, arguments=None)

    def demand(self, subject: Subject) -> Demand:
        """Return what the repeats of a subject from `check` would add."""
        requests = subject.original or ()
        unprojected = frozenset(surplus(each) for each in requests if made_up_schema(each))
        return self.demand_of(requests, (unprojected, subject.has_effects))

    def add(self, site: Site, finding: Finding) -> None:
        super().add(site, finding)
        # A real read without a filter says nothing about a mocked read with one.
        is_covered = self._has_table(name_of(site)) and self.options[site] <= self._real.options[site]
        # These two kinds are about what the mock itself hides, so a test with a real table does not replace them.
        if finding.kind in (INVALID, UNPROJECTED) or not is_covered:
            advice = attrs.evolve(
                finding,
                confirmed=False,
                title=finding.title.replace(" is wrong", " may be wrong", 1),
                evidence=f"with a mocked client, {finding.evidence}",
                table=finding.table.replace(UNNAMED, ""),
            )
            self._real.add(site, advice)

    @contextmanager
    def guarded(self, what: str) -> Iterator[None]:
        """Note an error in the block for the summary, and do not raise it."""
        try:
            yield
        except Exception as error:  # noqa: BLE001  # a mock may return anything, and that must not fail a test
            self.coverage.errors.add(f"{what}: {error!r}")

    def close(self) -> None:
        """Add the coverage to that of the real suite."""

        def marked(names: Iterable[str]) -> dict[str, str]:
            """Map the new name of each site to its old one. Leave out the sites that a real table covers."""
            return {f"{name} (mocked)": name for name in names if not self._has_table(name)}

        self.list_unchecked()
        mocked, self.coverage = self.coverage, Coverage()
        mocked.examined = set(marked(mocked.examined))
        mocked.unchecked = set(marked(mocked.unchecked))
        mocked.skipped = {new: mocked.skipped[name] for new, name in marked(mocked.skipped).items()}
        self._real.coverage.merge(mocked.tree())

    def _has_table(self, site: str) -> bool:
        """Whether another test has a site examined on a real table, which gives the better verdict."""
        coverage = self._real.coverage
        # `UNREACHED` is the reason of a real site that has not been repeated yet.
        return site in coverage.examined or coverage.skipped.get(site) == Reason.UNREACHED

    def _validate(self, subject: Subject, request: Request) -> None:
        if INVALID not in subject.kinds or INVALID in request.sender.accepted:
            return
        self.coverage.kinds.add(INVALID)
        error = error_of(request.operation, request.parameters)
        if error and not is_made_up(request, subject.arguments):
            # DynamoDB's message may quote the whole request before it names the constraint.
            reason = (error.message or error.code).rpartition("failed to satisfy constraint: ")[2]
            verdict = Verdict(request, f"the {request.operation} passed, but DynamoDB rejects it: {reason}")
            self.add(request.site, finding_of(ExaminedCall(self, subject), INVALID, KINDS[INVALID], verdict))


def needs_repeats(exchanges: Sequence[Exchange]) -> bool:
    """Whether a call has a response that repeats could vary. Other calls are only validated."""
    return any(made_up_schema(_request_of(each)) for each in exchanges)


def _judged(own: OwnPart | None) -> Request | None:
    """Return the request for which the code is responsible."""
    if own is None:
        return None
    sender = own.exchange.sender
    if not own.has_own_items:
        # The mock's item may lack the real key, so it is not compared with the deployed table.
        sender = sender._replace(accepted=sender.accepted | {TABLE})
    return request_of(own.exchange.request(is_typed=True), sender)


def _is_deployable(request: Request) -> bool:
    """Whether a request can be checked against the deployment: it is valid, and the test has named its tables."""
    return not any(map(_is_unnamed, request.accesses)) and not error_of(request.operation, request.parameters)


def _with_any_types(request: Request) -> Request:
    """Let each placeholder fit every type of key."""

    def widened(attributes: Tree) -> Tree:
        return attributes | {
            name: _ANY_KEY for name, each in attributes.items() if is_placeholder(each.get("S"))
        }

    exchange = Exchange(request.operation, with_items(request.parameters, widened), request.sender)
    return request_of(exchange.request(is_typed=True), request.sender)


def _is_unnamed(part: Access) -> bool:
    return UNNAMED in (part.name, part.index) or part.name.startswith(PLACEHOLDER)


def _request_of(exchange: Exchange) -> Request:
    request = request_of(exchange.request(is_typed=exchange.is_typed), exchange.sender)
    request.answer = exchange.answer()
    return request
