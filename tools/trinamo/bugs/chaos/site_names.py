"""The names of request sites. A full name identifies a site in every process, and a summary shows a shorter form.

    GetItem at store.py:8, called from app.py:20 (via views.py:31 > orders.py:12)

Many sites share their first and last line, such as a helper and a middleware. So a full name also has the lines between
them, after `via`. The short form keeps only as many of those lines as it needs to tell the site from the others.
"""

import re
from collections import Counter, defaultdict
from collections.abc import Iterable, Sequence
from typing import Final

from trinamo.bugs.chaos.records.runs import Site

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
        """For each name without its `via` part, the lines in that part of every site that has the name."""
        for ends, between, _ in map(_parts_of, names):
            self._between[ends].append(set(between))

    def shorten(self, text: str) -> str:
        """Return a name, or a label that contains one, with fewer lines after `via`."""
        start, between, rest = _parts_of(text)
        if not between:
            return text
        similar = [each for ends, group in self._between.items() if start.endswith(ends) for each in group]
        # A site that has all these lines, such as this site itself, cannot be ruled out by showing any of them.
        confusable = [each for each in similar if not each.issuperset(between)]
        # Add the line that rules out the most other sites, until none is left.
        shown = set()
        while confusable:
            counts = Counter(line for each in confusable for line in each)
            rarest = min(between, key=counts.__getitem__)
            shown.add(rarest)
            confusable = [each for each in confusable if rarest in each]
        return start + _via([each for each in between if each in shown]) + rest


def _via(lines: Sequence[str]) -> str:
    return f" (via {_SEPARATOR.join(lines)})" if lines else ""


def _parts_of(text: str) -> tuple[str, list[str], str]:
    """Return the text before the `via` part, the lines in it, and the text after it."""
    if (match := _VIA.search(text)) is None:
        return text, [], ""
    return text[: match.start()], match[1].split(_SEPARATOR), text[match.end() :]
