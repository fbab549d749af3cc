"""Notes the libraries that are too old, or that lack a private name which Trinamo patches. pytest prints the notes."""

import re
import sys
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

problems: dict[str, str] = {}
"""One line for each library."""


def version_of(library: str) -> tuple[int, ...]:
    """Return the major and minor version of an imported library. The result is empty if it is unknown."""
    text = str(getattr(sys.modules.get(library), "__version__", ""))
    return tuple(map(int, re.findall("[0-9]+", text)[:2]))


def too_old(library: str) -> str | None:
    if () < version_of(library) < OLDEST[library]:
        found, oldest = sys.modules[library].__version__, ".".join(map(str, OLDEST[library]))
        return f"Trinamo does not support {library} {found}: install {library} {oldest} or later"
    return None


def changed(library: str, name: object, effect: str) -> str:
    return (
        f"Trinamo does not support this version of {library} (it has no {name}), so {effect}: update Trinamo"
    )


def patch_when_imported(name: str, patch: Patch, effect: str) -> None:
    """Patch a module. `effect` says what happens if it lacks a name that the patch reads."""

    def checked(module: Any) -> None:
        library = name.partition(".")[0]
        try:
            patch(module)
        except AttributeError as error:
            problems[library] = changed(library, error.name, effect)

    when_imported(name, checked)
