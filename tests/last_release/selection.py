"""Selects the release's test files that today's suite does not run in the same form.

A test file is selected if it has changed, or if it uses a sample that has changed. A sample is a module that it imports, a
`conftest.py` above it, or a file or folder that it names in a string.
"""

import re
from pathlib import PurePosixPath

IMPORT = re.compile(r"^ *(?:from ([\w.]+) import (\([^)]*\)|.*)|import ([\w.]+))", re.MULTILINE)
PATH = re.compile(r"""["']([\w./*{}-]+)["']""")


def changed_files(old, root):
    """Return the paths in `old`, a mapping to their contents, that differ from the files under `root`."""
    return {
        path
        for path, content in old.items()
        if not (root / path).is_file() or (root / path).read_bytes() != content
    }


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
