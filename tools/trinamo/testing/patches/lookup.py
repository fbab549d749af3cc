"""Looks up a path of `private_names` in the imported libraries, without importing anything.

A path such as `botocore.client:BaseClient._make_api_call` names a module, a class and its members. With `*` for the class, the
names belong to instances, which we do not have. They are then searched for in the module's source.
"""

import re
import sys
from importlib.machinery import PathFinder
from types import ModuleType
from typing import Any


def library_of(module: str) -> str:
    """Return the name by which users know a module's library, such as "pytest" for `_pytest.runner`."""
    package = module.partition(".")[0]
    return "Python" if package in sys.stdlib_module_names else package.lstrip("_")


def installed_version(library: str) -> str | None:
    """Return None if the version is unknown, or if the imported module only has the name of an installed package."""
    if library == "Python":
        return sys.version.split()[0]
    if version := getattr(sys.modules.get(library), "__version__", None):
        return str(version)
    from importlib import metadata  # slow to import

    try:
        found = metadata.distribution(library)
    except metadata.PackageNotFoundError:
        return None
    imported = str(getattr(sys.modules.get(library), "__file__", ""))
    is_shadowed = not imported.startswith(str(found.locate_file(library)))
    return None if is_shadowed else found.version


def split_path(path: str) -> tuple[str, str, list[str]]:
    """Return the module, the class and the members."""
    module, _, members = path.partition(":")
    owner, _, names = members.rpartition(".")
    return module, owner, names.split(",") if names else []


def is_real(module: object) -> bool:
    """Whether a module was imported, as opposed to a stand-in that a test has put into `sys.modules`."""
    return isinstance(module, ModuleType) and getattr(module, "__spec__", None) is not None


def missing_name(path: str) -> str | None:
    """Return the first name of a path that is known to be missing. A module that is not imported yet cannot be examined."""
    module_name, owner_name, names = split_path(path)
    if module_name not in sys.modules:
        return module_name if _is_removed(module_name) else None
    owner = sys.modules[module_name]
    if not is_real(owner):
        return None
    if owner_name == "*":
        return _missing_word(owner, names)
    if owner_name:
        if not hasattr(owner, owner_name):
            return owner_name
        owner = getattr(owner, owner_name)
    return next((name for name in names if not hasattr(owner, name)), None)


def _missing_word(module: Any, words: list[str]) -> str | None:
    """Return the first of `words` that a module's source does not contain."""
    try:
        source = module.__loader__.get_data(module.__file__).decode()  # a test may have mocked `open`
    except AttributeError, OSError, UnicodeError:  # it was installed without its source
        return None
    # The check for the start of a word comes last, because a pattern with a literal prefix is much faster.
    return next((word for word in words if not re.search(rf"{word}\b(?<!\w{word})", source)), None)


def _is_removed(module: str) -> bool:
    """Whether an imported library has no such module. A package without a version is the project's own namesake."""
    package, *parts = module.split(".")
    if not is_real(sys.modules.get(package)):
        return False
    folders = getattr(sys.modules[package], "__path__", [])
    for part in parts:
        if (spec := PathFinder.find_spec(part, folders)) is None:
            return installed_version(library_of(package)) is not None
        folders = list(spec.submodule_search_locations or [])
    return False
