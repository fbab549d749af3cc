"""The one check of other libraries: a version is unsupported if it is too old, or lacks a name that Trinamo uses."""

import functools
import re
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any, Final

from trinamo.testing.patches.import_hooks import Patch, when_imported

OLDEST: Final = {
    "pytest": (7, 0),
    "pluggy": (1, 2),
    "botocore": (1, 31),
    "aiobotocore": (2, 6),
    "moto": (4, 2),
    "pynamodb": (5, 5),
}

_changed: dict[str, str] = {}


def version_of(library: str) -> tuple[int, ...]:
    """Return the major and minor version of an imported library. The result is empty if it is unknown."""
    text = str(getattr(sys.modules.get(library), "__version__", ""))
    return tuple(map(int, re.findall("[0-9]+", text)[:2]))


def too_old(library: str) -> str | None:
    if () < version_of(library) < OLDEST[library]:
        found, oldest = sys.modules[library].__version__, ".".join(map(str, OLDEST[library]))
        return f"Trinamo does not support {library} {found}: install {library} {oldest} or later"
    return None


def problems() -> list[str]:
    """Return one line for each unsupported library."""
    old = {library: line for library in OLDEST if (line := too_old(library))}
    return list((_changed | old).values())


@contextmanager
def checked(library: str, effect: str, raises: type[Exception] | None = None) -> Iterator[None]:
    """Report a name that the library lacks in this block: in `problems`, or as the error `raises`.

    `effect` says what does not work without the name.
    """
    try:
        yield
    except AttributeError as error:
        line = f"Trinamo does not support this version of {library} (it has no {error.name}), so {effect}: update Trinamo"
        if raises is not None:
            raise raises(line) from error
        _changed[library] = line


def patch_when_imported(name: str, patch: Patch, effect: str, raises: type[Exception] | None = None) -> None:
    """Patch a module when it is imported. `effect` and `raises` are as for `checked`."""
    when_imported(name, checked(name.partition(".")[0], effect, raises)(patch))


def replace(owner: Any, name: str) -> Callable[[Callable[..., Any]], None]:
    """Return a decorator that puts its function in place of a method."""
    return lambda method: setattr(owner, name, functools.wraps(getattr(owner, name))(method))
