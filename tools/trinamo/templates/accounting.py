"""Accounts for all of a reader's input: each member is used, known to be irrelevant, or named in a note.

A reader gets a resource as a `Watched` object, which records the members that are looked up. What remains at the end was
dropped. So no reader keeps a list of what it reads, and a property that AWS adds tomorrow is named without a change here.

1. An object in which the reader looked nothing up was used as a whole, or is the branch of a condition that was not taken.
2. A member without a value (null, false, 0 or empty) declares nothing. Terraform's states are full of those.
3. If a part fails and gets a note of its own, its other members are not named again.
"""

import re
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from fnmatch import fnmatchcase
from typing import Any, Final

from trinamo.model.requests.shapes import List, Structure
from trinamo.server.init.source import Source

Path = tuple[str | int, ...]

_NAMES_SHOWN_MAX: Final = 6
_NOTE: Final = re.compile(
    r"(?:(?P<place>.+?:\d+): )?(?P<cause>.*?)(?:; (?P<subject>[^;]+) (?:is|are) (?P<effect>left out|used instead))?",
    re.DOTALL,
)
_MODULE: Final = re.compile(r"(?<=^the module )\S+(?= is not installed)")
_OF_TABLE: Final = re.compile(r"(.+) of table ([\w.-]+) ((?:is|are) left out)")
_UNSET: Final = (None, False, "", "false", "0")


class Ledger:
    """Watches objects, and knows the order in which readers opened them."""

    def __init__(self) -> None:
        self.opened: list[Watched] = []

    def watch(self, value: Any) -> Any:
        """Return a value whose objects record which of their members are looked up."""
        if isinstance(value, Watched | _WatchedList | str | bytes):
            return value
        if isinstance(value, Mapping):
            return Watched(self, value)
        if isinstance(value, list):
            return [self.watch(each) for each in value]
        return _WatchedList(self, value) if isinstance(value, Sequence) else value

    def settle(self, since: int) -> None:
        """Take the objects that were opened after the first `since` as accounted for."""
        for each in self.opened[since:]:
            each.is_settled = True


class Watched(Mapping[Any, Any]):
    """An object that records which of its members are looked up."""

    def __init__(self, ledger: Ledger, written: Mapping[Any, Any]) -> None:
        self.written = written
        self.source: Source | None = getattr(written, "source", None)
        self.is_open = self.is_settled = False
        self.used: set[Any] = set()
        self.values_read: dict[Any, Any] = {}
        self._ledger = ledger

    def __getitem__(self, name: Any) -> Any:
        self._open()
        if name not in self.values_read:
            self.used.add(name)  # also if it cannot be evaluated: the reader says so itself
            self.values_read[name] = self._ledger.watch(self.written[name])
        return self.values_read[name]

    def __contains__(self, name: object) -> bool:
        return name in self.written

    def __iter__(self) -> Iterator[Any]:
        self._open()
        return iter(self.written)

    def __len__(self) -> int:
        return len(self.written)

    def whole(self, name: str) -> Any:
        """Return a member as it is written, or None. All of it counts as used."""
        self._open()
        self.used.add(name)
        return self.written.get(name)

    def including(self, tree: Any) -> Any:
        """Return the content of a file that this object stands for, watched as a part of it."""
        return self.values_read.setdefault("Fn::Included", self._ledger.watch(tree))

    def _open(self) -> None:
        if not self.is_open:
            self.is_open = True
            self._ledger.opened.append(self)


class _WatchedList(Sequence[Any]):
    """A list whose elements are only computed when they are looked at."""

    def __init__(self, ledger: Ledger, written: Sequence[Any]) -> None:
        self.source: Source | None = getattr(written, "source", None)
        self.values_read: dict[int, Any] = {}
        self._written = written
        self._ledger = ledger

    def __getitem__(self, number: Any) -> Any:
        if number not in self.values_read:
            self.values_read[number] = self._ledger.watch(self._written[number])
        return self.values_read[number]

    def __len__(self) -> int:
        return len(self._written)


def unwatched(value: Any) -> Any:
    """Return a value that a reader passes on as it is, without the watched objects in it."""
    if isinstance(value, Watched):
        value.is_settled = True
        return value.written
    if isinstance(value, dict):
        return {name: unwatched(each) for name, each in value.items()}
    return [unwatched(each) for each in value] if isinstance(value, list) else value


def has_value(value: Any) -> bool:
    """Return whether a member declares something."""
    if isinstance(value, Mapping | Sequence) and not isinstance(value, str):
        return len(value) > 0
    return value not in _UNSET


def dropped(
    value: Any, source: Source, irrelevant: Sequence[str], is_set: Callable[[Any], bool], path: Path = ()
) -> Iterator[tuple[Source, Path]]:
    """Yield the members of a watched value that no reader looked up.

    `irrelevant` has patterns of names, at any depth, and whole paths such as `ttl.attribute_name`.
    """
    source = getattr(value, "source", None) or source
    inner: dict[Any, Any] = {}
    if isinstance(value, list):
        inner = dict(enumerate(value))
    elif isinstance(value, _WatchedList):
        inner = value.values_read
    elif isinstance(value, Watched) and value.is_open and not value.is_settled:
        inner = value.values_read
        for name in value.written:
            if name in value.used or any(fnmatchcase(str(name), each) for each in irrelevant):
                continue
            try:
                if _dotted((*path, name)) in irrelevant or not is_set(value.written[name]):
                    continue
            except ValueError:
                pass  # something is written there
            yield source.at(name), (*path, str(name))
    for step, each in inner.items():
        yield from dropped(each, source.at(step), irrelevant, is_set, (*path, step))


def unknown_members(value: Any, shape: Any, source: Source, path: Path = ()) -> Iterator[tuple[Source, Path]]:
    """Yield the members of a request that the API would ignore. A reader passes some objects on without looking into them."""
    if isinstance(shape, List) and isinstance(value, list):
        for number, each in enumerate(value):
            yield from unknown_members(each, shape.element, source.at(number), (*path, number))
    elif isinstance(shape, Structure) and isinstance(value, dict):
        shapes = {member.name: member.shape for member in shape.members}
        for name, each in value.items():
            if name in shapes:
                yield from unknown_members(each, shapes[name], source.at(name), (*path, name))
            elif each is not None:
                yield source.at(name), (*path, str(name))


def omission(
    found: Sequence[tuple[Source, Path]], owner: str, reason: str = "this has no effect here"
) -> str:
    """Return one note for the dropped members of a resource."""
    names = list(dict.fromkeys(_dotted(path) for _, path in found))
    verb = "is" if len(names) == 1 else "are"
    return f"{found[0][0]}: {reason}; {shortened(names)}{owner and f' of {owner}'} {verb} left out"


def merged(notes: Iterable[str]) -> list[str]:
    """Return notes without repetitions. Those that differ only in their table, as in a loop, become one."""
    tables: dict[tuple[str, str], list[str]] = {}
    for note in dict.fromkeys(notes):
        if found := _OF_TABLE.fullmatch(note):
            tables.setdefault((found[1], found[3]), []).append(found[2])
        else:
            tables[note, ""] = []
    return _by_cause(
        f"{start} of table{'s' * (len(names) > 1)} {shortened(names)} {end}" if names else start
        for (start, end), names in tables.items()
    )


def _by_cause(notes: Iterable[str]) -> list[str]:
    """Make one line of the notes that have the same cause at different places."""
    groups: dict[object, list[re.Match[str]]] = {}
    for note in notes:
        found = _NOTE.fullmatch(note)
        assert found is not None
        groups.setdefault(_cause_of(found), []).append(found)
    return [_one_line(each) if each[1:] else each[0][0] for each in groups.values()]


def _cause_of(note: re.Match[str]) -> object:
    if note["place"] is None:
        return note[0]
    subject = (
        note["subject"] if note["cause"].startswith("this ") else None
    )  # such a cause is about its subject
    return _MODULE.sub("", note["cause"]), subject, note["effect"]


def _one_line(notes: list[re.Match[str]]) -> str:
    first = notes[0]
    if first["place"] is None:
        return first[0]
    places, subjects = (list(dict.fromkeys(each[name] for each in notes)) for name in ("place", "subject"))
    text = first[0]
    if subjects[1:]:
        text = f"{first['place']}: {first['cause']}; {shortened(subjects)} are {first['effect']}"
    if len({each["cause"] for each in notes}) > 1:
        text = re.sub(r"the module \S+ is not", "these modules are not", text, count=1)
    return shortened(places) + text.removeprefix(first["place"])


def shortened(names: Sequence[str]) -> str:
    """Return the first of some names, and how many follow."""
    more = len(names) - _NAMES_SHOWN_MAX
    return ", ".join(names[:_NAMES_SHOWN_MAX]) + (f" and {more:,} more" if more > 0 else "")


def holders_in(path: Path) -> list[str]:
    """Return the names of the objects around a member, without functions and `Properties`."""
    return [
        each for each in path[:-1] if isinstance(each, str) and not each.startswith(("Fn::", "Properties"))
    ]


def _dotted(path: Path) -> str:
    return ".".join([*holders_in(path), str(path[-1])])
