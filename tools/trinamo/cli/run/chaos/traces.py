"""The requests of one test in one execution of the command.

An `Address` names the same request in every execution. It has no values of items, so random IDs do not change it. It counts
requests for each site, so the order of concurrent requests from different sites does not change it.
"""

import re
from collections import Counter
from collections.abc import Collection, Iterable, Sequence
from functools import cached_property
from typing import Any, Final, NamedTuple

import attrs
import orjson

from trinamo.access.accesses import Access, Action, writes_items
from trinamo.chaos.facts import GENERATED, Facts, Path, differing, facts_in, untyped
from trinamo.findings.model import Location
from trinamo.gateway.http.protocol import ApiRequest
from trinamo.model.requests.errors import ApiError
from trinamo.server.layers.chaos.engine import Tree
from trinamo.server.layers.chaos.journal import ItemId, Row

Changes = dict[ItemId, tuple[Row, Row]]
"""Rows as they were, and as they became."""

_EXPRESSIONS: Final = ("KeyCondition", "Filter", "Condition", "Update")
_NUMBERED: Final = re.compile(r"\d+")


class Site(NamedTuple):
    """Where requests come from. Without `lines`, only their `shape` tells sites apart."""

    lines: tuple[Location, ...]
    operation: str
    shape: str


class Address(NamedTuple):
    call: str
    site: Site
    ordinal: int


class TestId(NamedTuple):
    """`first_request` tells apart tests without a name. `occurrence` counts earlier tests that are otherwise the same."""

    name: str
    first_request: str = ""
    occurrence: int = 0


@attrs.define(eq=False, slots=False)
class Sent:
    """`request` is a copy that the engine has not seen. `answer` is what the client got."""

    address: Address
    request: ApiRequest
    is_test_code: bool = False
    accepted: frozenset[str] = frozenset()
    is_replayed: bool = False
    """Whether chaos has sent it as the second caller of a race."""
    at: float = 0.0
    """Seconds in which the test has paused for longer than DynamoDB lags, up to this request."""
    answer: bytes | ApiError | None = None
    wrote: bool = False
    """Whether a write has taken effect, whatever the client was told."""
    changes: Changes = attrs.Factory(dict)
    has_one_item: bool = False
    """Whether a Query or SELECT names a whole primary key."""
    expiry: str | None = None
    """The TTL attribute of the item that a lookup has found."""

    @property
    def site(self) -> Site:
        return self.address.site

    @property
    def operation(self) -> str:
        return self.request.operation

    @property
    def parameters(self) -> Tree:
        return self.request.parameters

    @property
    def accesses(self) -> Sequence[Access]:
        return self.request.accesses

    @property
    def is_read(self) -> bool:
        return not writes_items(self.accesses) and self.accesses[0].action in (Action.GET, Action.SELECT)

    @property
    def is_refused(self) -> bool:
        return isinstance(self.answer, ApiError)

    @cached_property
    def response(self) -> Tree:
        """Empty after an error. It may only be read once the request has its answer."""
        return orjson.loads(self.answer) if isinstance(self.answer, bytes) else {}


@attrs.define(eq=False)
class Trace:
    test: TestId
    is_isolated: bool
    """Whether the test has a sandbox."""
    name: str = ""
    sent: list[Sent] = attrs.Factory(list)
    passed: bool | None = None
    """None until the sandbox's report or the exit status tells."""
    flaw: str = ""
    """A key of `summary.SKIPS`, if the trace is of no use."""
    hit: Sent | None = None
    """The request that the plan has aimed at, if the test has sent it."""
    note: str = ""
    """What the plan has done. Empty if it had no effect."""
    missed: Sent | None = None
    """The write that a stale read has missed."""
    counts: Counter[tuple[str, Site]] = attrs.Factory(Counter)

    @property
    def failed(self) -> bool:
        return self.passed is False

    def after(self, sent: Sent) -> list[Sent]:
        return self.sent[self.sent.index(sent) + 1 :]

    def before(self, sent: Sent) -> list[Sent]:
        return self.sent[: self.sent.index(sent)]

    def find(self, address: Address) -> Sent | None:
        return next((each for each in self.sent if each.address == address and not each.is_replayed), None)


def shape_of(request: ApiRequest) -> str:
    """Return the tables, the index and the words of the expressions. Some SDKs number and order placeholders at random."""
    part = request.accesses[0]
    names = part.members.get("ExpressionAttributeNames")
    texts = [part.members.get(f"{each}Expression") for each in _EXPRESSIONS]
    texts += [part.members.get("Statement"), *(names.values() if isinstance(names, dict) else ())]
    text = " ".join(each for each in texts if isinstance(each, str))
    words = sorted(set(re.findall(r"\w+", re.sub(r"[#:]\w+|'[^']*'", "", text))))
    return masked(" ".join([part.name, part.index or "", *words]))


def masked(text: str) -> str:
    return _NUMBERED.sub("0", GENERATED.sub("*", text))


def changes_of(requests: Iterable[Sent]) -> Changes:
    """Return the rows that differ after the requests."""
    found: Changes = {}
    for sent in requests:
        for id_, (before, after) in sent.changes.items():
            found[id_] = found.get(id_, (before,))[0], after
    return {id_: (before, after) for id_, (before, after) in found.items() if before != after}


def effect_of(requests: Iterable[Sent], *, exact: bool = False) -> Facts:
    """Return the facts that requests have added to the tables, and with negative counts those that they have removed."""
    effect: Facts = Counter()
    for id_, (before, after) in changes_of(requests).items():
        path = (masked(id_.table.name),)
        effect.update(_facts(path, untyped(after.item or {}), exact=exact))
        effect.subtract(_facts(path, untyped(before.item or {}), exact=exact))
    return effect


def reading_of(answer: bytes | ApiError | None, *, exact: bool = False) -> Facts:
    """Return the facts of a response."""
    if not isinstance(answer, bytes):
        return Counter([(("error",), "" if answer is None else answer.code)])
    response = orjson.loads(answer)
    told = {name: response.get(name) for name in ("Item", "Items", "Count", "Responses", "Attributes")}
    return _facts((), told, exact=exact)


def volatile_paths(one: Sequence[Sent], other: Sequence[Sent]) -> set[Path]:
    """Return the paths whose values differ between two runs of the same requests.

    Digits count here. Otherwise two random IDs may look equal, and a third one would pass for a change.
    """
    others = {each.address: each for each in other}
    paths: set[Path] = set()
    for sent in one:
        if (same := others.get(sent.address)) is not None:
            paths |= differing(effect_of([sent], exact=True), effect_of([same], exact=True))
            paths |= differing(reading_of(sent.answer, exact=True), reading_of(same.answer, exact=True))
    return paths


def last_write(requests: Sequence[Sent], table: str) -> Sent | None:
    writes = (each for each in reversed(requests) if any(id_.table.name == table for id_ in each.changes))
    return next(writes, None)


def items_written(requests: Iterable[Sent]) -> Collection[ItemId]:
    return {id_ for sent in requests for id_ in sent.changes}


def _facts(path: Path, plain: Any, *, exact: bool) -> Facts:
    return Counter(facts_in(path, plain if exact else _steady(plain)))


def _steady(value: Any, name: str = "") -> Any:
    """Mask the digits in strings. Tests number their IDs with counters, which shift when other tests fail or are skipped."""
    if isinstance(value, dict):
        return {key: _steady(each, key) for key, each in value.items()}
    if isinstance(value, list):
        return [_steady(each, name) for each in value]
    is_text = isinstance(value, str) and name != "N" and not value.startswith(("{", "["))
    return masked(value) if is_text else value
