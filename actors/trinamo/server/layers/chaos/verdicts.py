"""The rules by which pytest and `trinamo run` judge the requests of a disturbed call (docs/design/finding-bugs.md).

Only pytest sees what a call returns. `trinamo run` infers that from the outcome of the test and from the source. So a rule
that depends on the result takes it as an argument.
"""

import re
from collections import Counter
from collections.abc import Callable, Collection, Hashable, Iterable, Sequence
from typing import Final, NamedTuple, Protocol, TypeVar

from trinamo.access.accesses import Access, Action
from trinamo.access.operations import Trait, row_of
from trinamo.access.pages import changed_member, start_of
from trinamo.chaos.facts import Path
from trinamo.chaos.reports import RACE
from trinamo.model.requests.errors import ApiError
from trinamo.server.layers.chaos.engine import Tree
from trinamo.server.layers.chaos.writes import VERSION, draws_a_number, only_deletes

ACCEPTS_RACE: Final = frozenset({RACE, "read-then-write"})
NAMES_A_CONFLICT: Final = re.compile(
    r"conflict|concurren|conten[dt]i|retry|again|busy|unavailable", re.IGNORECASE
)
"""Matches an error that tells its caller to try again."""


class Recorded(Protocol):
    """A request of the code under test. `response` is empty after an error."""

    wrote: bool
    answer: bytes | ApiError | None

    @property
    def site(self) -> Hashable: ...
    @property
    def operation(self) -> str: ...
    @property
    def parameters(self) -> Tree: ...
    @property
    def accesses(self) -> Sequence[Access]: ...
    @property
    def response(self) -> Tree: ...


R = TypeVar("R", bound=Recorded)


class Verdict(NamedTuple):
    text: str
    confirmed: bool


def written(requests: Iterable[Recorded]) -> Counter[Hashable]:
    """Count the items that each site has written."""
    return Counter(sent.site for sent in requests if sent.wrote for part in sent.accesses if part.writes)


def work(requests: Iterable[Recorded]) -> int:
    """Count the items and ranges that were asked for or written."""
    return sum(len(sent.accesses) for sent in requests)


def refused_sites(requests: Iterable[Recorded]) -> set[Hashable]:
    return {sent.site for sent in requests if isinstance(sent.answer, ApiError)}


# -- pages --------------------------------------------------------------------------------------------------------


def cursor_of(sent: Recorded) -> object:
    """Return what a request for the next page would start with."""
    response = sent.response
    return response.get("NextToken") or response.get("LastEvaluatedKey")


def has_read_a_page(sent: Recorded) -> bool:
    """Whether a Query, Scan or SELECT has read at least one item."""
    is_paged = Trait.PAGED in row_of(sent.operation).traits and sent.accesses[0].action is Action.SELECT
    return is_paged and any(map(sent.response.get, ("ScannedCount", "Items")))


def is_index_lookup(sent: Recorded) -> bool:
    """One value of a GSI's key often stands for one item, and then it never has 1 MB."""
    return sent.operation == "Query" and bool(sent.accesses[0].index) and not sent.parameters.get("Limit")


def empty_page_text(sent: Recorded) -> str:
    limit = sent.parameters.get("Limit")
    why = f"Limit={limit} counts items before the filter, so " if limit else ""
    return f"{why}a page had no items and a cursor"


def wrong_next_page(page: Recorded, later: Recorded, *, is_extra: bool) -> str | None:
    """Say how a later request fails to continue a page. It `is_extra` if only the cursor, and no write, has caused it."""
    before, after, cursor = page.parameters, later.parameters, cursor_of(page)
    if isinstance(later.answer, ApiError) and later.answer.status == 400 and start_of(after):
        text = f"the request with that cursor was rejected: {later.answer.message}"
    elif cursor and start_of(after) == cursor and (member := changed_member(before, after)):
        text = f"the request for the next page had a different {member}"
    elif cursor and after == before and is_extra:
        text = "the next request asked for the same page again"
    else:
        return None
    return f"a page had a cursor, and {text}"


def drains(read: R, call: Sequence[R]) -> bool:
    """Whether a call changes the items that it has read, and then reads from the start again."""
    later = call[call.index(read) + 1 :]
    again = [at for at, each in enumerate(later) if each.parameters == read.parameters]
    return bool(again) and any(each.wrote for each in later[: again[0]])


# -- batches ------------------------------------------------------------------------------------------------------


def held_parts(sent: Recorded, batch: Recorded) -> list[Access]:
    """Return the parts of a request that are held back of a batch: all but the first.

    A batch of one stands for the larger batches of production, so its only part is held back too.
    """
    held = [(each.table, each.attributes) for each in batch.accesses[1:] or batch.accesses]
    return [part for part in sent.accesses if (part.table, part.attributes) in held]


def is_held(sent: Recorded, batch: Recorded) -> Callable[[str, int], bool]:
    """Return `held_parts` as a test of a table's name and a position."""
    held = {(part.name, part.position) for part in held_parts(sent, batch)}
    return lambda *part: part in held


def attempts_in(requests: Sequence[R]) -> list[R]:
    """Return the first request, which is a batch, and the later batches that have a held part of it."""
    return [
        each for each in requests if each.operation == requests[0].operation and held_parts(each, requests[0])
    ]


def held_text(batch: Recorded) -> str:
    count, member = len(batch.accesses), "UnprocessedItems" if batch.accesses[0].writes else "UnprocessedKeys"
    return f"{count - 1 or 1} of {count} parts came back as {member}"


# -- races --------------------------------------------------------------------------------------------------------


def unnoticed_writes(late: Sequence[R], usual: Iterable[R] = ()) -> list[R]:
    """Return the writes among a caller's requests after its pause, unless it has given way to a conflict.

    After a conflict, other writes may be cleanup. Only the retry of the rejected write is judged. A request that is also
    rejected among the `usual` ones shows no conflict.
    """
    refused = refused_sites(late) - refused_sites(usual)
    return [each for each in late if each.wrote] if not refused or written(late).keys() <= refused else []


def unguarded(late: Sequence[R], in_order: Iterable[R]) -> list[R]:
    """Return the writes that a caller does not make if it runs after the other one."""
    sites = written(in_order)
    return [sent for sent in late if sent.site not in sites]


def race_verdict(
    read: R,
    late: Sequence[R],
    in_order: Iterable[R],
    *,
    tables_differ: bool,
    results_differ: bool,
    refuses: bool,
    is_same_function: bool = True,
) -> Verdict | None:
    """Judge the writes that follow an outdated read. `refuses` says whether a caller is turned away in serial order."""
    if tables_differ:
        return Verdict("the tables end in a state that neither order of the two calls produces", True)
    deletes = all(only_deletes(sent.accesses) for sent in late)
    is_bulk = len(late) > 1 or late[0].operation == "BatchWriteItem"
    # Unlike a call that takes one job or token, one that deletes a whole range claims nothing.
    if not unguarded(late, in_order) or (deletes and is_bulk and read.accesses[0].action is Action.SELECT):
        return None
    if results_differ:
        # To delete an item twice is usually harmless, and so is work that is done twice with the same effect.
        text = "both callers pass a check that only one of them passes in either order"
        return Verdict(text, refuses and not deletes)
    text = "both callers pass the check and write, so a change in between would be lost"
    return Verdict(text, False) if is_same_function and not deletes else None


# -- stale data ---------------------------------------------------------------------------------------------------


class StaleCall(NamedTuple):
    """What a call has done after its read missed an earlier write, compared with an undisturbed run."""

    writes: Counter[Hashable]
    expected: Counter[Hashable]
    is_index: bool
    is_seed: bool
    """Whether the test has made the missed write."""
    refuses: bool
    """Whether only the stale call tells its caller of a failure."""
    was_refused: bool
    """Whether the undisturbed call has turned its caller away."""
    tables_differ: bool
    results_differ: bool
    overwrites: bool
    """Whether it has written an item that it should have read correctly."""
    replaces_others: bool = False
    """Whether it has replaced an item that the undisturbed call leaves alone."""

    def verdict(self) -> Verdict | None:
        """A call that only shows stale data, refuses, or leaves work for the next time has done no harm."""
        if self.writes < self.expected or self.refuses:
            return None
        if self.writes > self.expected:
            # A cache that is filled again looks the same, except that the usual call has returned the cached value.
            is_certain = self.is_index or self.was_refused or not self.is_seed
            text = "the call made a write that its check should have prevented"
            return Verdict(text, is_certain) if self.tables_differ or self.results_differ else None
        is_same_path = self.writes == self.expected
        # A call that stores what an index shows, such as a report, could not have read better.
        is_report = self.is_index and is_same_path and not self.overwrites and not self.replaces_others
        if not self.tables_differ or is_report:
            return None
        return Verdict("the call wrote different data", self.overwrites and is_same_path)


# -- lost responses -----------------------------------------------------------------------------------------------


def retry_verdict(write: R, call: Sequence[R], changed: Collection[Path]) -> Verdict | None:
    """Judge a call that has repeated a write whose response was lost, and has left other values at the `changed` paths."""
    if not is_harmful(changed):
        return None
    later = call[call.index(write) :]
    again = [each for each in later[1:] if (each.site, each.operation) == (write.site, write.operation)]
    if again and isinstance(again[0].answer, ApiError):
        text = "the SDK's retry failed on the write's own effect, and the code applied the change again"
    else:
        text = "the retry applied the change again"
    parts = (part for each in later for part in each.accesses)
    return Verdict(text, not draws_a_number(write.accesses[0], parts))


def is_harmful(changed: Collection[Path]) -> bool:
    """A version that skips a number does no harm."""
    return not all(VERSION.search(path[-1]) for path in changed)
