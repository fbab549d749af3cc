"""Gives a test its own environment when it runs again, although later tests have changed variables and not restored them.

Such a change is a *leak*. The first pass logs the leaks in their order, and each test remembers its `position` in that log.
The working directory is treated as one more variable.
"""

from collections.abc import Iterator
from contextlib import contextmanager, suppress
from os import chdir, environ, getcwd  # a test may replace those of `os`
from typing import Final, NamedTuple

_FOLDER: Final = "="  # stands for the working directory; no variable has this name
_OF_PYTEST: Final = "PYTEST_CURRENT_TEST"
"""pytest changes this variable in every phase, so it is no leak."""


class _Leak(NamedTuple):
    """A variable that a test has left changed. None means that it is not set."""

    name: str
    old: str | None
    new: str | None


class Leaks:
    """The log of leaks.

    Only a test and its own fixtures count. A fixture with a wider scope sets its variables again, perhaps to new values.
    """

    def __init__(self) -> None:
        self._leaks: list[_Leak] = []
        self._before: dict[str, str] = {}
        self._after_call: dict[str, str] = {}

    @property
    def position(self) -> int:
        """The number of leaks so far. A test notes it when it begins, and later passes it to `restore`."""
        return len(self._leaks)

    def begin_test(self) -> None:
        self._before = self._after_call = _environment()

    def end_call(self) -> None:
        self._after_call = _environment()

    def end_test(self) -> None:
        """Log each variable that the setup or the call has changed, and that the teardown has not restored."""
        before, changed = self._before, self._after_call
        self._before = self._after_call = {}
        # The symmetric difference has the variables that were added, removed or changed.
        names = {name for name, _ in before.items() ^ changed.items()} - {_OF_PYTEST}
        present = _environment() if names else {}
        self._leaks += [
            _Leak(name, before.get(name), present.get(name))
            for name in names
            if before.get(name) != present.get(name)
        ]

    def restore(self, position: int) -> None:
        """Give each leaked variable the value that it had at a position of the ordinary run.

        That is the old value of its first leak from there on, or else the new value of its last leak.
        """
        values = {leak.name: leak.new for leak in self._leaks[:position]}
        values |= {leak.name: leak.old for leak in reversed(self._leaks[position:])}
        for name, value in values.items():
            if name == _FOLDER:
                with suppress(OSError):  # a test has deleted it
                    chdir(value or "")
            elif value is None:
                environ.pop(name, None)
            else:
                environ[name] = value

    @contextmanager
    def restored_afterward(self) -> Iterator[None]:
        """After the block, return to the environment that the last ordinary test has left."""
        try:
            yield
        finally:
            self.restore(self.position)


def _environment() -> dict[str, str]:
    found = dict(environ)
    with suppress(OSError):
        found[_FOLDER] = getcwd()
    return found
