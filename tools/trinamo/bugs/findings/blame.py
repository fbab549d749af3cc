"""Chooses the line of a stack at which the fix belongs. It never changes a verdict.

A stack begins with the line that sends the request. A *depth* is an index into it. The line to fix is that first line,
unless one of these cases applies:

    case                  example                                                line to fix
    a handler             `except ClientError: return 0`                         the handler
    a read and a write    `book` calls `load`, and later `save`                  in `book`
    a runner of steps     `for step in steps: step(state)`                       in the step
    a returned response   `return table.query(**request)`                        in the caller, which drops the cursor
    a wrapper             `send` has findings for a Query and for a PutItem      in each caller
    a transaction         `book` and `cancel` pass too many items to `transact`  in each caller
    a shared read         `book` and `cancel` act on stale results of `load`     in `book`, and in `cancel`

The first four cases follow from one finding (`depth_of`). The last three need the other findings of the run (`Blame`).

These count as one bug:

* A race, a stale read or a lagging GSI of one read, with any number of writes.
* A write that both a duplicate record and a lost response repeat. The finding has the kind `duplicate_records`.
* A handler that hides the errors of any number of requests.
* Usually, a helper that drops a cursor or unprocessed items.
* A table's writes of a TTL attribute that the template does not enable. The finding names the first write.

A shared helper can also have a finding for each caller, for example if its callers need different changes to a template. A
handler in a `for` loop hides the error, unless the loop can end when the request succeeds, or the function later raises the
collected failures. A handler in a `while` loop counts as a retry.
"""

import re
from collections import defaultdict
from collections.abc import Hashable, Sequence
from itertools import takewhile
from typing import Final, NamedTuple

from trinamo.bugs.findings.model import Finding, Location

StackLines = tuple[Location, ...]
Places = tuple[str, ...]

READS: Final = ("index_lag", "race", "stale_reads", "replica_lag")
"""The ways in which a read is out of date when the code acts on it. An earlier kind has the more complete fix."""
PAGES: Final = ("short_pages", "empty_pages")
REPEATS: Final = ("duplicate_records", "lost_answer")
"""The ways in which a write is applied twice. The fix of the first also covers the second."""
OF_DEPLOYMENT: Final = ("table_mismatch", "missing_permission")
"""The kinds whose fix is in a template. They can make every call fail."""

_OF_RESPONSES: Final = (*PAGES, "unprocessed_items", "unprocessed_keys")
_TRANSACTIONS: Final = ("TransactWriteItems", "TransactGetItems", "ExecuteTransaction")
_RETURNS_RESPONSE: Final = re.compile(
    r"(?!.*[=-]>)return (await )?([\w.#]|\(\))+\((new \w+\([^()]*\)|[^()]*)\);?"
)
_FORWARDS_ARGUMENTS: Final = re.compile(r"\((self, )?(\*|\.\.\.)\w|\.apply\(")


class Fork(NamedTuple):
    """The depths of the innermost function that leads to both a read and a write."""

    read: int
    write: int


def family_of(kind: str) -> tuple[str, ...]:
    """Return the kinds that one bug can show itself as."""
    return next((each for each in (READS, PAGES, REPEATS) if kind in each), (kind,))


def read_and_write(finding: Finding) -> tuple[StackLines, StackLines]:
    """Return the two stacks of a finding of `READS`. One may be unknown, and so empty."""
    if _blames_read(finding):
        return own(finding.lines), _related_stack(finding)
    return own(finding.origin) or _related_stack(finding), own(finding.lines)


def _related_stack(finding: Finding) -> StackLines:
    """The adviser relates one whole stack. Chaos lists the lines of several requests, without their shared callers."""
    lines, related = own(finding.lines), own(finding.related)
    if finding.rule:
        return related
    for depth, line in enumerate(lines):
        for index, other in enumerate(related):
            if (line.path, line.function) == (other.path, other.function) and line.line != other.line:
                return (*related[: index + 1], *lines[depth + 1 :])
    return ()


def request_form(finding: Finding) -> str:
    """Return the part of a request that tells the callers of a wrapper apart. It is empty if the request is unknown."""
    updates = finding.updates if finding.kind == "lost_answer" else ()
    return " ".join([*finding.request.split()[:1], *updates])


def passing_helpers(finding: Finding) -> int:
    """Return how many of the innermost lines are known to pass on what the finding's code drops."""
    return finding.helpers if finding.kind in _OF_RESPONSES else 0


def own(stack: StackLines) -> StackLines:
    """Return the part in the code under test."""
    return tuple(takewhile(lambda each: not each.in_test, stack))


def places(stack: StackLines) -> Places:
    return tuple(map(str, stack))


def fork_of(read: StackLines, write: StackLines) -> Fork | None:
    forks = (Fork(one, other) for other in range(len(write)) for one in range(len(read)))
    return next((each for each in forks if _is_one_call(read[each.read :], write[each.write :])), None)


def depth_of(finding: Finding) -> int:
    """Return the depth that follows from this finding alone, so it is the same in every run."""
    if finding.catch:
        return len(finding.lines) - len(finding.catch)
    if fork := _fork_in(finding):
        return _side_of(finding, _acting(*read_and_write(finding), fork))
    if finding.kind in _OF_RESPONSES:
        return _above_returned_responses(finding)
    return 0


def earlier_depths(finding: Finding) -> set[int]:
    """Return the depths at which earlier versions have recorded a finding in a baseline."""
    fork = _fork_in(finding)
    of_runner = {_side_of(finding, fork)} if fork else set()  # version 0.5 named the runner, not its step
    return {0, 1} | of_runner  # version 0.4 named the sender, or under `trinamo run` sometimes its caller


def stack_to_fix(finding: Finding, depth: int) -> StackLines:
    """Return the line to fix, followed by its callers."""
    return finding.catch or finding.lines[depth:]


def variant_of(finding: Finding) -> tuple[str, ...]:
    """Return what tells apart the bugs of one kind and one line, such as two indexes that a template lacks."""
    return (finding.fix, *places(finding.related)) if finding.kind in OF_DEPLOYMENT else ()


def _fork_in(finding: Finding) -> Fork | None:
    has_two_requests = finding.kind in READS or bool(finding.origin)
    return fork_of(*read_and_write(finding)) if has_two_requests else None


def _side_of(finding: Finding, fork: Fork) -> int:
    return fork.read if _blames_read(finding) else fork.write


def _acting(read: StackLines, write: StackLines, fork: Fork) -> Fork:
    """Return the depths of the code that acts on a read. That is the fork, unless it only runs steps."""
    if _runs_steps(read, write, fork):
        return Fork(_step_below(read, fork.read), _step_below(write, fork.write))
    return fork


def _runs_steps(read: StackLines, write: StackLines, fork: Fork) -> bool:
    """Whether one line calls the reader and the writer without knowing which is which.

    `step(state)` and `step.run(state)` do that. `save(load() + 1)` does not.
    """
    line = write[fork.write]
    if 0 in fork or not line.code or read[fork.read].line != line.line:
        return False
    callees = read[fork.read - 1], write[fork.write - 1]
    is_one_method = _short_name(callees[0]) == _short_name(callees[1])
    return is_one_method or not any(_calls_by_name(line, each) for each in callees)


def _step_below(stack: StackLines, runner: int) -> int:
    """Skip the decorators of a step, such as `return function(*args, **kwargs)`."""
    depth = runner - 1
    while depth and _is_decorator(stack[depth], stack[depth - 1]):
        depth -= 1
    return depth


def _is_decorator(line: Location, callee: Location) -> bool:
    return bool(_FORWARDS_ARGUMENTS.search(line.code)) and not _calls_by_name(line, callee)


def _calls_by_name(line: Location, callee: Location) -> bool:
    return _short_name(callee) in re.findall(r"[\w$]+", line.code)


def _short_name(line: Location) -> str:
    return line.function.rpartition(".")[2]


def _above_returned_responses(finding: Finding) -> int:
    """A helper that returns the whole response drops nothing."""
    helpers = takewhile(lambda each: _RETURNS_RESPONSE.fullmatch(each.code), own(finding.lines)[:-1])
    return len(list(helpers))


class Blame:
    """Knows from all findings of a run which helpers are shared."""

    def __init__(self, findings: Sequence[Finding]) -> None:
        # Each is keyed by the innermost lines of stacks.
        self._operations: defaultdict[Places, set[str]] = defaultdict(set)
        self._variants: defaultdict[tuple[tuple[str, ...], Places], set[Hashable]] = defaultdict(set)
        self._readers: defaultdict[Places, set[str]] = defaultdict(set)
        self._forks: set[Places] = set()
        self._reads_of_steps: set[Places] = set()
        for finding in findings:
            self._learn_request(finding)
            if finding.kind in READS:
                self._learn_read(finding)

    def _learn_request(self, finding: Finding) -> None:
        variants = _parts_from_callers(finding)
        for inner in _inner_parts(own(finding.lines)):
            self._operations[inner].update(finding.request.split()[:1])
            self._variants[family_of(finding.kind), inner].update(variants)

    def _learn_read(self, finding: Finding) -> None:
        read, write = read_and_write(finding)
        if fork := fork_of(read, write):
            for inner in {*_inner_parts(read[: fork.read])} & {*_inner_parts(write)}:
                self._operations[inner].update(("a read", "a write"))
            if _runs_steps(read, write, fork) and not _blames_read(finding):
                self._reads_of_steps.add(places(read))
            read = read[: _acting(read, write, fork).read + 1]
            self._forks.add(places(read))
        for inner in _inner_parts(read):
            self._readers[inner[:-1]].add(inner[-1])

    def depth(self, finding: Finding) -> int:
        """Return the depth of the line to fix in `finding.lines`."""
        if finding.catch:
            return depth_of(finding)
        if finding.kind not in READS:
            return max(depth_of(finding), passing_helpers(finding), self._above_wrappers(finding))
        if not _blames_read(finding):
            return depth_of(finding)
        if finding.kind == "stale_reads" and not self._is_shared_read(finding):
            return self._above_wrappers(finding)  # ConsistentRead belongs on the request
        return self.reader(finding)

    def reader(self, finding: Finding) -> int:
        """Return the depth, in the stack of a finding's read, of the function that acts on the read."""
        read, write = read_and_write(finding)
        if fork := fork_of(read, write):
            return _acting(read, write, fork).read
        # Without a write, another finding may have shown that function. Otherwise it is the caller of a shared helper.
        parts = _inner_parts(read)
        known = [depth for depth, each in enumerate(parts) if each in self._forks]
        above_shared = [len(each) for each in parts[:-1] if len(self._readers[each]) > 1]
        return (known or above_shared or [0])[0]

    def is_read_of_step(self, read: StackLines) -> bool:
        """Whether a later step of the same runner has a finding for acting on this read."""
        return places(read) in self._reads_of_steps

    def _is_shared_read(self, finding: Finding) -> bool:
        helpers = finding.lines[: self.reader(finding)]
        return any(len(self._readers[each]) > 1 for each in _inner_parts(helpers))

    def _above_wrappers(self, finding: Finding) -> int:
        """A line that sends different requests only passes on what its callers have written."""

        def is_wrapper(inner: Places) -> bool:
            variants = self._variants[family_of(finding.kind), inner]
            return len(variants) > 1 or len(self._operations[inner]) > 1

        parts = _inner_parts(own(finding.lines))
        return next((depth for depth, each in enumerate(parts) if not is_wrapper(each)), 0)


def _parts_from_callers(finding: Finding) -> Sequence[Hashable]:
    """Return what has caused a finding. If that differs between the findings of one line, its callers have supplied it."""
    if finding.kind in REPEATS:
        return finding.updates
    if finding.kind == "rejected_request" and request_form(finding) in _TRANSACTIONS:
        # A helper can split a batch, but only the caller knows which of the items that it has read must stay together.
        return [(finding.table, frozenset(places(finding.related)).difference(places(finding.lines)))]
    return [variant_of(finding)]


def _blames_read(finding: Finding) -> bool:
    """Whether `finding.lines` are those of the read, as for a stale read. A race has those of its write."""
    if finding.origin:
        return places(own(finding.origin)) == places(own(finding.lines))
    return finding.kind != "race"


def _inner_parts(stack: StackLines) -> list[Places]:
    whole = places(stack)
    return [whole[: depth + 1] for depth in range(len(whole))]


def _is_one_call(one: StackLines, other: StackLines) -> bool:
    """Whether two stacks begin in the same call of a function, and not in two calls of a wrapper."""
    if (one[0].path, one[0].function) != (other[0].path, other[0].function):
        return False
    is_same_line = one[0].line == other[0].line
    callers, others = set(places(one[1:])), set(places(other[1:]))
    if is_same_line or not one[0].function:
        return callers == others
    # Outside Python, the callers on a stack change with an await.
    return callers <= others or others <= callers or not one[0].path.endswith(".py")
