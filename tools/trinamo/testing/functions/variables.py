"""Gives a handler in the tests' process the environment variables of its template.

Functions may have different values for one name, and run beside the test. So only the handler's own context sees them.
"""

import os
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from contextvars import ContextVar
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    _Environment = os._Environ[str]
else:
    _Environment = type(os.environ)

_current: Final[ContextVar["FunctionVariables | None"]] = ContextVar("function_variables", default=None)


class FunctionVariables:
    """The template's values replace the shell's. A value that a test sets later replaces the template's."""

    def __init__(self, declared: Mapping[str, str]) -> None:
        self.declared = declared
        self._replaced = {name: os.environ.get(name) for name in declared}

    @contextmanager
    def applied(self) -> Iterator[None]:
        if type(os.environ) is _Environment:  # code may hold the object, so it stays the same one
            os.environ.__class__ = _WithFunctionVariables
        token = _current.set(self)
        try:
            yield
        finally:
            _current.reset(token)

    def value(self, name: str, in_process: str | None) -> str:
        return self.declared[name] if in_process is None or in_process == self._replaced[name] else in_process


class _WithFunctionVariables(_Environment):
    def __getitem__(self, key: str) -> str:
        variables = _current.get()
        if variables is None or key not in variables.declared:
            return super().__getitem__(key)
        try:
            return variables.value(key, super().__getitem__(key))
        except KeyError:
            return variables.value(key, None)

    def __iter__(self) -> Iterator[str]:
        if (variables := _current.get()) is None:
            return super().__iter__()
        return iter(dict.fromkeys([*super().__iter__(), *variables.declared]))

    def __len__(self) -> int:
        return sum(1 for _ in self)
