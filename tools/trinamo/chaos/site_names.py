"""The names of request sites. A full name identifies a site in every process, and a summary shows a shorter form.

Many sites share their first and last line, such as a helper and a middleware. So a full name also has the lines between them.
"""

import re
from collections import Counter, defaultdict
from collections.abc import Iterable, Sequence
from typing import Final

from trinamo.chaos.records.runs import Site

_VIA: Final = re.compile(r" \(via (.+?:\d+)\)")
_SEPARATOR: Final = " > "


def name_of(site: Site) -> str:
    if not site.lines:
        return f"{site.operation} {site.shape}"
    first, *callers = map(str, site.lines)
    if not callers:
        return f"{site.operation} at {first}"
    last, *between = dict.fromkeys(reversed(callers))  # the depth of a recursion makes no new name
    return f"{site.operation} at {first}, called from {last}{_via(between)}"


class ShortNames:
    """Shortens names to their first and last line, and the lines that tell them from the other `names`."""

    def __init__(self, names: Iterable[str]) -> None:
        self._between: dict[str, list[set[str]]] = defaultdict(list)
        for ends, between, _ in map(_parts_of, names):
            self._between[ends].append(set(between))

    def shorten(self, text: str) -> str:
        """Take a name, or a label that contains one."""
        start, between, rest = _parts_of(text)
        if not between:
            return text
        similar = [each for ends, group in self._between.items() if start.endswith(ends) for each in group]
        others = [each for each in similar if not each.issuperset(between)]
        shown = set()
        while others:
            counts = Counter(line for each in others for line in each)
            rarest = min(between, key=counts.__getitem__)
            shown.add(rarest)
            others = [each for each in others if rarest in each]
        return start + _via([each for each in between if each in shown]) + rest


def _via(lines: Sequence[str]) -> str:
    return f" (via {_SEPARATOR.join(lines)})" if lines else ""


def _parts_of(text: str) -> tuple[str, list[str], str]:
    if (match := _VIA.search(text)) is None:
        return text, [], ""
    return text[: match.start()], match[1].split(_SEPARATOR), text[match.end() :]
