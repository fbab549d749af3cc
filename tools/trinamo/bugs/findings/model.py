"""A finding: one observation of a bug or a risk. It holds only plain data, so it can pass between processes as JSON."""

from collections.abc import Callable, Mapping
from pathlib import PurePosixPath
from typing import Any, Final, Self

import attrs

_HASH_COMMENTS: Final = frozenset({".py", ".rb", ".sh", ".ex", ".exs"})


def comment_sign(path: str) -> str:
    return "#" if PurePosixPath(path).suffix in _HASH_COMMENTS else "//"


@attrs.frozen
class Location:
    """A line of the user's project. `path` is relative to the project's root, if the file is inside it."""

    path: str
    line: int
    function: str = ""
    code: str = ""
    in_test: bool = False
    occurrence: int = 0
    """How many earlier lines of the function have the same code."""
    statement: str = ""
    """The statement around the line, if it has several lines. Python's lines have neither this nor the digests."""
    digest: str = ""
    """Identifies the statement in its function, however it is formatted."""
    other_digests: tuple[str, ...] = attrs.field(default=(), converter=tuple[str, ...])
    """Those of the function's other statements that have a line with the same code."""

    def __str__(self) -> str:
        return f"{self.path}:{self.line}"

    def tree(self) -> dict[str, Any]:
        return attrs.asdict(self)


@attrs.frozen
class Step:
    """What one of the two callers in a race did. `caller` is "A" or "B". The text of a request begins with its operation."""

    caller: str
    text: str
    location: Location | None = None


@attrs.frozen
class Finding:
    """One observation of a bug or a risk. `kind` names a behavior of chaos or a rule of the adviser."""

    kind: str
    confirmed: bool
    """Whether a run has shown a wrong outcome. Other findings are advice, which never fails a test."""
    title: str
    evidence: str
    fix: str
    why: str = ""
    lines: tuple[Location, ...] = ()
    """The line that sends the request, followed by its callers. It is empty if the sender of the request is unknown."""
    related: tuple[Location, ...] = ()
    """Other lines that are involved, such as the read before a write."""
    request: str = ""
    steps: tuple[Step, ...] = ()
    expected: tuple[str, ...] = ()
    """The results and items without the disturbance. `actual` has those with it."""
    actual: tuple[str, ...] = ()
    table: str = ""
    cost: str = ""
    test: str = ""
    is_only_reached: bool = False
    """Whether `test` only sends the request, and another test has shown the bug. Then `test` does not fail."""
    other_tests: tuple[str, ...] = attrs.field(default=(), converter=tuple[str, ...])
    """The tests without which `test` may not show it, such as that of caller B."""
    repeat: str = ""
    """A command that shows the finding again."""
    accept: str = ""
    """A comment that hides the finding."""
    times: int = 1
    origin: tuple[Location, ...] = ()
    """The read with which the bug begins, followed by its callers. It is empty if the bug is in one request."""
    helpers: int = 0
    """How many of the first `lines` are known to pass a cursor or unprocessed items on to their caller."""
    rule: str = ""
    """The id of the adviser's rule, which SARIF and baselines have in place of `kind`."""
    updates: tuple[str, ...] = ()
    """The update expressions of the request. The text in `request` may end before them."""
    catch: tuple[Location, ...] = ()
    """The handler that hides the request's error, followed by its callers. It is empty if that is unknown."""
    last_read: tuple[Location, ...] = ()
    """The last outdated read of a race, followed by its callers. Up to version 0.6, it was the `origin`."""
    lacks_trigger: bool = False
    """Whether it is advice only because no test shows that its trigger occurs, such as a full page."""
    repeat_in_files: str = ""
    """`repeat` without the values of the project's options and parameters."""
    earlier_catch: tuple[Location, ...] = ()
    """The `catch` up to version 0.16, which took any loop for a retry. A baseline's entry for that handler still hides it."""
    earlier_lines: tuple[Location, ...] = ()
    """The `lines` of a race up to version 0.18, which may only draw an ID. A baseline's entry for them still hides it."""
    plain_writers: tuple[Location, ...] = ()
    """If the fix advises a transaction, the other lines that write such items without one."""
    is_own_client: bool = False
    """Whether `trinamo.client` sends a request whose fix that client makes simpler."""

    @property
    def strength(self) -> tuple[bool, bool]:
        """A key that sorts weak evidence first."""
        return self.confirmed, self.lacks_trigger

    @property
    def id(self) -> str:
        return self.rule or self.kind

    @property
    def place(self) -> str:
        """The sender of the request, or what tells the finding from others if that is unknown."""
        return (
            str(self.lines[0]) if self.lines else f"{self.kind} {self.table} {self.evidence} {self.request}"
        )

    @property
    def may_need_other_test(self) -> bool:
        """A second caller that begins at another line may come from another test."""
        first_lines = {step.caller: step.location for step in reversed(self.steps) if step.location}
        return len(set(first_lines.values())) > 1

    def with_lines(self, change: Callable[[Location], Location]) -> Self:
        """Return a copy in which every line is changed."""
        return attrs.evolve(
            self,
            lines=tuple(map(change, self.lines)),
            related=tuple(map(change, self.related)),
            origin=tuple(map(change, self.origin)),
            last_read=tuple(map(change, self.last_read)),
            catch=tuple(map(change, self.catch)),
            plain_writers=tuple(map(change, self.plain_writers)),
            earlier_catch=tuple(map(change, self.earlier_catch)),
            earlier_lines=tuple(map(change, self.earlier_lines)),
            steps=tuple(
                attrs.evolve(each, location=each.location and change(each.location)) for each in self.steps
            ),
        )

    def with_paths(self, change: Callable[[str], str]) -> Self:
        return self.with_lines(lambda line: attrs.evolve(line, path=change(line.path)))

    def with_texts(self, change: Callable[[str], str]) -> Self:
        """Return a copy in which each text that can show a value is changed. Lines of source and names stay."""
        texts = "title", "evidence", "fix", "why", "request", "cost", "repeat", "repeat_in_files"
        changed: dict[str, Any] = {name: change(getattr(self, name)) for name in texts}
        changed |= {
            name: tuple(map(change, getattr(self, name))) for name in ("expected", "actual", "updates")
        }
        steps = tuple(attrs.evolve(each, text=change(each.text)) for each in self.steps)
        return attrs.evolve(self, steps=steps, **changed)

    def tree(self) -> dict[str, Any]:
        return {
            name: list(value) if isinstance(value, tuple) else value
            for name, value in attrs.asdict(self).items()
        }

    @classmethod
    def of(cls, tree: Mapping[str, Any]) -> Self:
        """Read the result of `tree`."""
        fields = dict(tree)
        for name in (
            "lines",
            "related",
            "origin",
            "catch",
            "earlier_catch",
            "earlier_lines",
            "last_read",
            "plain_writers",
        ):
            fields[name] = tuple(Location(**each) for each in tree.get(name, ()))
        for name in ("expected", "actual"):
            fields[name] = tuple(tree[name])
        fields["updates"] = tuple(tree.get("updates", ()))
        fields["steps"] = tuple(
            Step(each["caller"], each["text"], each["location"] and Location(**each["location"]))
            for each in tree["steps"]
        )
        return cls(**fields)
