"""Selects the release's test files that today's suite does not run in the same form.

A test file is selected if it has changed, or if it uses a sample that has changed. A sample is a module that it imports, a
`conftest.py` above it, or a file or folder that it names in a string.

A move is no change: a file may move into a subfolder, and an internal name may come from another module.
Neither is the mark `slow`, because CI runs both tiers.
"""

import re
from pathlib import PurePosixPath

from last_release.imports import PUBLIC

IMPORT = re.compile(r"^ *(?:from ([\w.]+) import (\([^)]*\)|.*)|import ([\w.]+))", re.MULTILINE)
SLOW_MARK = re.compile(r"^(?:(?:@|pytestmark = )pytest\.mark\.slow|import pytest)$", re.MULTILINE)
PATH = re.compile(r"""["']([\w./*{}-]+)["']""")


def changed_files(old, root):
    """Return the paths in `old`, a mapping to their contents, that differ from the files under `root`."""
    return {path for path, content in old.items() if not _is_unchanged(path, content, root)}


def _is_unchanged(path, content, root):
    for place in _places_of(PurePosixPath(path), root):
        current = place.read_bytes()
        if current == content:
            return True
        if place.suffix == ".py" and _without_modules(current) == _without_modules(content):
            return True
    return False


def _places_of(path, root):
    """Return today's file of this path. If there is none, return the files whose paths have one more folder."""
    if (root / path).is_file():
        return [root / path]
    return [
        each for folder in path.parents[:-1] for each in root.glob(f"{folder}/*/{path.relative_to(folder)}")
    ]


def _without_modules(content):
    """Return the internal names that Python code imports, and its other lines except those for the mark `slow`."""
    names = set()

    def remove_if_internal(match):
        package, members, _ = match.groups("")
        if package in PUBLIC or not package.startswith(("trinamo.", "testing")):
            return match[0]
        names.update(re.findall(r"\w+", members))
        return ""

    lines = IMPORT.sub(remove_if_internal, SLOW_MARK.sub("", content.decode())).splitlines()
    return names, list(filter(None, lines))


def affected_files(old, changed):
    """Return the changed paths, and the Python files under tests/ that use one of them, directly or not."""
    code = {path: old[path].decode() for path in old if path.startswith("tests/") and path.endswith(".py")}
    test_folders = {each.parent for each in map(PurePosixPath, code) if each.name.startswith("test_")}
    uses = {path: _used_names(PurePosixPath(path), text) for path, text in code.items()}
    affected, new = set(), set(changed)
    while new:
        affected |= new
        names = {name for path in new for name in _names_of(PurePosixPath(path), test_folders)}
        new = {path for path in code.keys() - affected if uses[path] & names}
    return affected


def _used_names(path, text):
    modules = set()
    for package, members, module in IMPORT.findall(text):
        modules |= {package, module, *(f"{package}.{each}" for each in re.findall(r"\w+", members))}
    files = {f"tests/{each.replace('.', '/')}{end}" for each in modules for end in (".py", "/__init__.py")}
    if path.name.startswith("test_"):
        files |= {str(each / "conftest.py") for each in path.parents}
    return files | {part for each in PATH.findall(text) for part in each.split("/")}


def _names_of(path, test_folders):
    """Return the names by which a test can use a file."""
    names = {str(path)}
    if path.name not in ("conftest.py", "__init__.py"):  # sample projects have their own files of these names
        names.add(path.name)
    if path.suffix != ".md":  # a test reads single pages, but copies whole folders of samples
        names |= {each.name for each in path.parents[:-2] if each not in test_folders}
    return names
