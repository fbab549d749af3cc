"""The differences that a comparison has found, and the file that repeats one of them (`trinamo replay`).

Differences of the same operation in the same members count as one. Memory is bounded: beyond `KINDS_MAX` they are only counted,
and beyond `FILES_SIZE_MAX` they have no file.
"""

import re
from collections import Counter
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Final, NamedTuple

import attrs
import orjson

from trinamo.base import Tree
from trinamo.base.shell import command_line
from trinamo.base.text import printable
from trinamo.server.compare.answers import Mismatch, Rule
from trinamo.server.upstream.history import WriteLog

FORMAT: Final = "trinamo difference 1"
FILE_NAME: Final = "trinamo-difference.json"
KINDS_MAX: Final = 100
FILES_SIZE_MAX: Final = 64 << 20
_MISMATCHES_MAX: Final = 10
_LISTED_MAX: Final = 10
_IN_ITEMS: Final = re.compile(r"\[\d+\]|(?<=Item)\..*|(?<=Attributes)\..*|(?<=Responses)\..*|(?<=Items)\[.*")


class Compared(NamedTuple):
    """A request, and what both have answered."""

    operation: str
    parameters: Tree
    tables: frozenset[str]
    rule: Rule
    ours: Tree
    theirs: Tree


@attrs.define(eq=False)
class Differences:
    """The results of a comparison with `target`. `settings` are those of the local cluster that change its answers."""

    target: str
    settings: Tree
    test: str | None = None
    """The test that is running."""
    compared: int = 0
    not_compared: Counter[str] = attrs.Factory(Counter)
    partial_reads: int = 0
    """The reads without a fixed order of which only the first page was compared."""
    _dropped: int = 0
    _kinds: dict[tuple[str, ...], Tree] = attrs.Factory(dict)
    _files: dict[int, bytes] = attrs.Factory(dict)
    _files_size: int = 0

    def is_known(self, operation: str, found: Sequence[Mismatch]) -> bool:
        return _kind(operation, found) in self._kinds

    def add(self, compared: Compared, found: Sequence[Mismatch], history: WriteLog) -> None:
        """Record a difference. `history` has the writes before its request."""
        kind = _kind(compared.operation, found)
        if kind in self._kinds:
            self._kinds[kind]["count"] += 1
            return
        if len(self._kinds) >= KINDS_MAX:
            self._dropped += 1
            return
        id_ = len(self._kinds) + 1
        shown = self._kinds[kind] = {
            "id": id_,
            "operation": compared.operation,
            "table": ", ".join(sorted(compared.tables))[:1024],
            "test": self.test,
            "count": 1,
            "mismatches": [each.show() for each in found[:_MISMATCHES_MAX]],
            "file": False,
        }
        if history.is_complete and self._files_size < FILES_SIZE_MAX:
            file = self._files[id_] = self._render(compared, shown["mismatches"], history)
            self._files_size += len(file)
            shown["file"] = True

    def _render(self, compared: Compared, shown: list[Tree], history: WriteLog) -> bytes:
        writes = history.leading_to(compared.tables) if compared.tables else history.writes
        requests = [{"operation": each.operation, "parameters": orjson.loads(each.body)} for each in writes]
        file = {
            "format": FORMAT,
            "other": self.target,
            "settings": self.settings,
            "mismatches": shown,
            "requests": [*requests, {"operation": compared.operation, "parameters": compared.parameters}],
            "rule": compared.rule._asdict(),
            "answers": {"trinamo": compared.ours, "other": compared.theirs},
        }
        return orjson.dumps(file)

    def show(self) -> Tree:
        return {
            "differences": list(self._kinds.values()),
            "other": self.target,
            "compared": self.compared,
            "not_compared": dict(self.not_compared),
            "partial_reads": self.partial_reads,
            "not_listed": self._dropped,
        }

    def file(self, id_: int) -> Tree | None:
        return orjson.loads(self._files[id_]) if id_ in self._files else None


def _kind(operation: str, found: Sequence[Mismatch]) -> tuple[str, ...]:
    paths = sorted({_IN_ITEMS.sub("", each.path) for each in found})
    # Errors have only two members, so their beginnings tell them apart.
    texts = [str(value)[:60] for each in found if each.path in ("Error", "Message") for value in each[1:]]
    return operation, *paths, *texts


def mismatch_lines(mismatches: Sequence[Tree]) -> Iterator[str]:
    for each in mismatches:
        yield printable(f"  {each['path']}")
        for side in "trinamo", "other":
            value = each[side]
            yield printable(
                f"    {side + ':':8} {value if isinstance(value, str) else orjson.dumps(value).decode()}"
            )


def report(shown: Sequence[Tree], file: Tree | None, directory: Path) -> list[str]:
    """Return the lines for the end of a run, from `Differences.show` of its clusters. Writes the file of the first difference."""
    kinds: dict[tuple[str, ...], Tree] = {}
    skipped: Counter[str] = Counter()
    for part in shown:
        skipped.update(part["not_compared"])
        for each in part["differences"]:
            kind = _kind(each["operation"], [Mismatch(**mismatch) for mismatch in each["mismatches"]])
            kinds.setdefault(kind, each | {"count": 0})["count"] += each["count"]
    count = sum(each["count"] for each in kinds.values()) + sum(part["not_listed"] for part in shown)
    compared = sum(part["compared"] for part in shown)
    lines = [
        f"compared {compared:,} responses with {shown[0]['other']}: "
        + (f"{count:,} differ" if count else "no difference")
    ]
    lines += (f"not compared: {number:,}, {reason}" for reason, number in skipped.most_common())
    if partial := sum(part["partial_reads"] for part in shown):
        lines.append(
            f"not checked for missing items: {partial:,}, a read had segments, unread pages or writes between its pages"
        )
    if not kinds:
        return lines
    first, *others = kinds.values()
    lines += [
        f"the first difference: {_title(first)}",
        *mismatch_lines(first["mismatches"]),
        _write(file, directory),
    ]
    lines += (f"also: {_title(each)}: {each['mismatches'][0]['path']}" for each in others[:_LISTED_MAX])
    return lines + [f"and {len(others) - _LISTED_MAX} more"] * (len(others) > _LISTED_MAX)


def _title(difference: Tree) -> str:
    times = f" ({difference['count']:,} times)" if difference["count"] > 1 else ""
    test = f", in {difference['test']}" if difference["test"] else ""
    return printable(f"{difference['operation']} {difference['table']}".rstrip() + times + test)


def _write(file: Tree | None, directory: Path) -> str:
    if file is None:
        return "no replay file was written, because too many requests lead up to this difference"
    path = directory / FILE_NAME
    try:
        path.write_bytes(orjson.dumps(file, option=orjson.OPT_INDENT_2 | orjson.OPT_APPEND_NEWLINE))
    except OSError as error:
        return f"the replay file was not written: {error}"
    return f"to repeat it offline: {command_line(['trinamo', 'replay', str(path)])}"
