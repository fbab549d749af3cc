"""The one check of other libraries: a version is unsupported if it is too old, or lacks a name that Trinamo uses.

Each unsupported library gives one *problem*: a line with its version, the missing name and the effect. A feature that cannot
work without the name raises that line as an error (`require`, or `checked` with `raises`). All other problems are warnings,
which pytest's plugin shows, or else an exit handler.
"""

import atexit
import functools
import importlib
import re
import sys
from collections import defaultdict
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from typing import Any, Final

from trinamo.testing.patches.import_hooks import Patch, when_imported
from trinamo.testing.patches.lookup import installed_version, library_of, missing_name, split_path
from trinamo.testing.patches.private_names import REPORTED, Use

OLDEST: Final = {
    "pytest": (7, 4),
    "pluggy": (1, 2),
    "botocore": (1, 31),
    "aiobotocore": (2, 6),
    "moto": (4, 2),
    "pynamodb": (5, 5),
}

_missing: defaultdict[str, dict[str, str]] = defaultdict(dict)
"""The missing name for each library and effect."""
_expected: list[Use] = list(REPORTED)
"""The names that `problems` checks."""
_said: set[str] = set()
"""The problems that the user has already been shown."""


def version_of(library: str) -> tuple[int, ...]:
    """Return the major and minor version of an imported library. The result is empty if it is unknown."""
    text = str(getattr(sys.modules.get(library), "__version__", ""))
    return tuple(map(int, re.findall("[0-9]+", text)[:2]))


def too_old(library: str) -> str | None:
    """Return the problem of an imported library that is older than `OLDEST`. An unknown version counts as new enough."""
    # An unknown version is the empty tuple.
    if () < version_of(library) < OLDEST[library]:
        found, oldest = sys.modules[library].__version__, ".".join(map(str, OLDEST[library]))
        return f"Trinamo does not support {library} {found}: install {library} {oldest} or later"
    return None


def _line(module: str, name: str | None, effect: str) -> str:
    from trinamo.base.libraries import unsupported  # it imports attrs, and every pytest run loads this file

    library = library_of(module)
    return unsupported(library, installed_version(library), name, effect)


def problems() -> list[str]:
    """Return one line for each unsupported library."""
    for use in _expected:
        for path in use.paths:
            if name := missing_name(path):
                _missing[library_of(split_path(path)[0])].setdefault(use.effect, name)
    old = {library: line for library in OLDEST if (line := too_old(library))}
    changed = {
        library: _line(library, " or ".join(dict.fromkeys(names.values())), ", and ".join(names))
        for library, names in _missing.items()
    }
    # If a library is too old, that line replaces the one about its missing names.
    return list((changed | old).values())


def new_problems() -> list[str]:
    """Return the problems that no earlier call has returned. The caller must show them."""
    new = [each for each in problems() if each not in _said]
    _said.update(new)
    return new


@functools.cache
def _report_at_exit() -> None:
    """Print the problems that pytest has not shown, as in a script or under unittest."""

    @atexit.register
    def report() -> None:
        for problem in new_problems():
            print(f"warning: {problem}", file=sys.stderr)


def report_missing(module: str, name: str | None, effect: str) -> None:
    """Record a missing name, for `problems`."""
    _missing[library_of(module)][effect] = str(name)
    _report_at_exit()


def expect(path: str, effect: str) -> None:
    """Let `problems` check another path, in the notation of `private_names`."""
    _expected.append(Use(effect, (path,)))
    _report_at_exit()


@functools.cache
def require(use: Use, raises: type[Exception]) -> None:
    """Import the modules that a feature needs, and raise an error if one of its names is missing."""
    __tracebackhide__ = True
    for path in use.paths:
        module = split_path(path)[0]
        with suppress(ModuleNotFoundError):  # `missing_name` reports it
            importlib.import_module(module)
        if name := missing_name(path):
            raise raises(_line(module, name, use.effect))


@contextmanager
def checked(library: str, effect: str, raises: type[Exception] | None = None) -> Iterator[None]:
    """Report a name that the library lacks in this block: in `problems`, or as the error `raises`.

    `effect` says what does not work without the name.
    """
    try:
        yield
    except AttributeError as error:
        if raises is not None:
            line = _line(library, error.name, effect)
            _said.add(line)
            raise raises(line) from error
        report_missing(library, error.name, effect)


def patch_when_imported(name: str, patch: Patch, effect: str, raises: type[Exception] | None = None) -> None:
    """Patch a module when it is imported. `effect` and `raises` are as for `checked`."""
    expect(name, effect)  # a module that was renamed is never imported
    # `checked` serves as a decorator here, so that it surrounds the later call of `patch`.
    when_imported(name, checked(name.partition(".")[0], effect, raises)(patch))


def replace(owner: Any, name: str) -> Callable[[Callable[..., Any]], None]:
    """Return a decorator that puts its function in place of a method."""
    return lambda method: setattr(owner, name, functools.wraps(getattr(owner, name))(method))
