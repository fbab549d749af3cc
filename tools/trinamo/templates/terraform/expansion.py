"""Terraform's functions whose result or time can be far larger than their arguments. They count their work while they do it."""

import json
import re
import time
from collections.abc import Callable, Iterator, Mapping
from itertools import product
from math import prod
from typing import Any, Final

import attrs

from trinamo.server.init.source import Source, Unbounded
from trinamo.templates.documents import parse
from trinamo.templates.reading import Reading
from trinamo.templates.terraform.values import Set, known, number, text

MATCHING_SECONDS_MAX: Final = 2  # of CPU time. Terraform's own engine is linear, and ours backtracks
_VERB: Final = re.compile(r"%([-+ 0]*+[0-9]{0,3}(?:\.[0-9]{1,2})?)(?:\[([0-9]+)\])?(.)")
_GROUP: Final = re.compile(r"\$\{?(\w+)\}?")
_REPETITION: Final = re.compile(r"(?<=(.))\{\s*([0-9][0-9\s]*)[,}]", re.DOTALL)
_RECURSION: Final = re.compile(r"(?<!\\)\(\?(?:[R&0-9]|[-+][0-9]|P[>&])")


@attrs.frozen
class Expansion:
    """The functions, for a call at `source`. All raise `Unbounded`."""

    reading: Reading
    source: Source

    def weigh(self, value: Any, *, needs_all: bool = False) -> None:
        """Count a whole value as steps. References make values that are small in memory, but huge for who visits them."""
        if needs_all:
            known(value)
        if isinstance(value, str):
            self.reading.spend_text(self.source, len(value))
        elif isinstance(value, list | dict):
            self.reading.spend(self.source, 1 + len(value) // 10)
            for each in [*value, *value.values()] if isinstance(value, dict) else value:
                self.weigh(each, needs_all=needs_all)

    def _counted(self, piece: str) -> str:
        self.reading.spend_text(self.source, 10 + len(piece))
        return piece

    def format(self, template: str, *values: Any) -> str:
        remaining = list(reversed(values))

        def replace(match: re.Match[str]) -> str:
            flags, position, verb = match.groups()
            if verb == "%":
                return "%"
            value = values[int(position) - 1] if position else remaining.pop()
            if verb in "svtq":
                return f"%{flags}s" % (json.dumps(text(value)) if verb == "q" else text(value))
            return f"%{flags}{verb}" % number(value)

        return _VERB.sub(lambda match: self._counted(replace(match)), self._counted(template))

    def format_list(self, template: str, *values: Any) -> list[str]:
        count = max((len(each) for each in values if isinstance(each, list)), default=1)
        self.reading.spend(self.source, count * len(values) // 10)
        columns = [each if isinstance(each, list) else [each] * count for each in values]
        return [self.format(template, *row) for row in zip(*columns, strict=True)]

    def join(self, separator: str, *lists: list[Any]) -> str:
        return self.reading.join(self.source, separator, [text(each) for values in lists for each in values])

    def replace(self, subject: Any, old: str, new: Any) -> str:
        subject, new = text(subject), text(new)
        if not (len(old) > 1 and old[0] == old[-1] == "/"):
            self.reading.spend_text(self.source, subject.count(old) * len(new))
            return str(subject.replace(old, new))
        parts, pieces, end = _GROUP.split(new), [], 0
        for match in self._search(old[1:-1], subject):
            pieces += [subject[end : match.start()], self._counted(parts[0])]
            for group, after in zip(parts[1::2], parts[2::2], strict=True):
                pieces += [
                    self._counted(match[int(group) if group.isdecimal() else group] or ""),
                    self._counted(after),
                ]
            end = match.end()
        return "".join([*pieces, subject[end:]])

    def first_match(self, pattern: str, subject: str) -> Any:
        for match in self._search(pattern, subject):
            return _captured(match)
        raise ValueError("the pattern does not match")

    def all_matches(self, pattern: str, subject: str) -> list[Any]:
        return [_captured(match) for match in self._search(pattern, subject)]

    def _search(self, pattern: str, subject: str) -> Iterator[Any]:
        import regex  # unlike `re`, it has a timeout

        if _RECURSION.search(pattern):
            raise ValueError("a pattern cannot be recursive")
        self.reading.spend_text(self.source, _unrolled_size(pattern))
        began = time.process_time()
        try:
            found = regex.finditer(
                pattern, subject, timeout=max(MATCHING_SECONDS_MAX - self.reading.matching_seconds, 0)
            )
            for match in found:
                self.reading.spend_text(self.source, sum(10 + end - start for start, end in match.regs))
                yield match
        except regex.error as error:
            raise ValueError(error) from None
        except TimeoutError:
            raise Unbounded(
                f"{self.source}: regular expressions take more than {MATCHING_SECONDS_MAX} seconds"
            ) from None
        finally:
            self.reading.matching_seconds += time.process_time() - began

    def set_product(self, *sets: Any) -> list[Any]:
        self.reading.spend(self.source, prod(map(len, sets)) * (1 + len(sets) // 10))
        return [list(each) for each in product(*sets)]

    def set_intersection(self, first: Any, *others: Any) -> Set:
        common = set.intersection(*(set(map(self.encode, each)) for each in (first, *others)))
        return Set(each for each in first if self.encode(each) in common)

    def set_subtract(self, first: Any, second: Any) -> Set:
        removed = set(map(self.encode, second))
        return Set(each for each in first if self.encode(each) not in removed)

    def distinct(self, values: Any) -> list[Any]:
        return list({self.encode(each): each for each in values}.values())

    def encode(self, value: Any) -> str:
        return json.dumps(value, separators=(",", ":"), sort_keys=True, default=self._attributes)

    def _attributes(self, resource: Any) -> dict[str, Any]:
        found = dict(known(resource))
        self.weigh(found)
        return found

    def decode_yaml(self, content: str) -> Any:
        tree = parse(Source("the text.yaml", content))
        self.weigh(tree)  # aliases add values
        return tree


def _captured(match: Any) -> Any:
    return match.groupdict() or list(match.groups()) or match[0]


def _unrolled_size(pattern: str) -> int:
    """Return an upper bound of the size of a pattern with its repetitions written out, as the library compiles it."""
    of_groups = longest = 1
    for before, digits in _REPETITION.findall(pattern):
        count = max(int("".join(digits.split())[:9]), 1)
        if before == ")" or before.isspace():
            of_groups = min(of_groups * count, 1 << 32)
        else:
            longest = max(longest, count)
    return len(pattern) * (1 + of_groups * longest)


EXPANDING: Final[Mapping[str, Callable[..., Any]]] = {
    "distinct": Expansion.distinct,
    "format": Expansion.format,
    "formatlist": Expansion.format_list,
    "join": Expansion.join,
    "jsonencode": Expansion.encode,
    "regex": Expansion.first_match,
    "regexall": Expansion.all_matches,
    "replace": Expansion.replace,
    "setintersection": Expansion.set_intersection,
    "setproduct": Expansion.set_product,
    "setsubtract": Expansion.set_subtract,
    "yamldecode": Expansion.decode_yaml,
}
