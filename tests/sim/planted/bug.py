"""A planted bug: one edit of the source of a function, the scenario that finds it, and the failure that it must cause.

A bug is an edit and not a replacement function, so it cannot keep an old signature or an old body after the code has
changed. If the edit no longer fits, planting it raises `DoesNotFit`.
"""

import builtins
import inspect
import re
import textwrap
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import contextmanager
from types import CodeType
from typing import Any, Protocol

import attrs
import pytest

CRASH = re.compile(r"\b(TypeError|AttributeError|NameError|UnboundLocalError)\b")
"""These errors mean that the planted code is broken. Whatever fails after them proves nothing."""


class DoesNotFit(Exception):
    """A bug refers to code or to a test that has changed."""


class Scenario(Protocol):
    def check_fit(self) -> None:
        """Raise `DoesNotFit` if the scenario refers to something that does not exist."""

    def runs(self) -> Iterable[Sequence[str]]:
        """Run the scenario one or more times, and yield the failures of each run."""


@attrs.frozen
class Bug:
    name: str
    function: Callable[..., Any]
    old: str
    """A text that occurs exactly once in the source of the function."""
    new: str
    scenario: Scenario
    reason: str
    """A regular expression for the failure that the bug must cause."""
    also: Sequence[tuple[Callable[..., Any], str, str]] = ()
    """Further edits, if several checks each prevent the bug."""

    @contextmanager
    def planted(self) -> Iterator[None]:
        with pytest.MonkeyPatch.context() as patch:
            for function, old, new in ((self.function, self.old, self.new), *self.also):
                patch.setattr(function, "__code__", _edited(function, old, new))
            yield

    def find(self) -> None:
        """Run the scenario with the bug. Raise `AssertionError` unless a run fails for the stated reason."""
        seen: list[str] = []
        with self.planted():
            for failures in self.scenario.runs():
                crashes = [failure for failure in failures if CRASH.search(failure)]
                if crashes:
                    seen.append(f"the planted code crashed: {crashes[0]}")
                elif any(re.search(self.reason, failure) for failure in failures):
                    return
                else:
                    seen.append(failures[0][:500] if failures else "passed")
        raise AssertionError("\n".join([f"no run failed with {self.reason!r}:", *seen]))


def _edited(function: Any, old: str, new: str) -> CodeType:
    name, source = function.__qualname__, textwrap.dedent(inspect.getsource(function))
    if source.count(old) != 1:
        raise DoesNotFit(f"{name} contains {old!r} {source.count(old)} times; update the planted bug")
    module = compile(source.replace(old, new), f"<planted in {name}>", "exec")
    code = next(each for each in _nested(module) if each.co_name == function.__name__)
    unknown = _names(code) - _names(function.__code__) - function.__globals__.keys() - vars(builtins).keys()
    if unknown:
        raise DoesNotFit(f"{name} does not use {', '.join(sorted(unknown))}; update the planted bug")
    return code


def _nested(code: CodeType) -> Iterator[CodeType]:
    """Yield all code inside `code`. A generic function is inside the code of its type parameters."""
    for each in code.co_consts:
        if isinstance(each, CodeType):
            yield each
            yield from _nested(each)


def _names(code: CodeType) -> set[str]:
    """Return the names of the globals and attributes that a function uses."""
    return set(code.co_names).union(*(each.co_names for each in _nested(code)))
