"""Selects the release's test files that today's suite does not run in the same form.

A test file is selected if it has changed, or if it uses a sample that has changed. A sample is a module that it imports, a
`conftest.py` above it, or a file or folder that it names in a string. Many tests write their own `shop.py`, so a name means
a sample under a folder such as `tests/sim/` only in a file that is in that folder, names it, or imports from it.

A move is no change: a file may move into a subfolder, and an internal name may come from another module.
Neither is the mark `slow`, because CI runs both tiers, or `warm.run` in the place of `subprocess.run`.

If only test functions of a file have changed, or name a changed page, only those are selected.
"""

import ast
import re
from itertools import pairwise
from pathlib import PurePosixPath

from last_release.imports import PUBLIC

IMPORT = re.compile(r"^ *(?:from ([\w.]+) import (\([^)]*\)|.*)|import ([\w.]+))", re.MULTILINE)
TEST = re.compile(r"(?:@.*\n)*(?:async )?def (test_\w+)")
NEUTRAL_LINE = re.compile(
    r"^(?:(?:@|pytestmark = )pytest\.mark\.slow|import (?:pytest|subprocess|warm))$", re.MULTILINE
)
PATH = re.compile(r"""["']([\w./*{}-]+)["']""")
PAGE = re.compile(r"(?:^|/)([\w-]+/[\w-]+\.md)$")


def changed_files(old, root):
    """Return the paths in `old`, a mapping to their contents, that differ from the files under `root`."""
    return {path for path, content in old.items() if not _is_unchanged(path, content, root)}


def _is_unchanged(path, content, root):
    for place in _places_of(PurePosixPath(path), root):
        current = place.read_bytes()
        if current == content:
            return True
        if (
            place.suffix == ".py"
            and _comments(current) == _comments(content)
            and _without_modules(current) == _without_modules(content)
        ):
            return True
    return False


def _comments(content):
    """A comment in a sample can accept a finding."""
    return re.findall(rb"#.*", content)


def _places_of(path, root):
    """Return today's file of this path. If there is none, return the files whose paths have one more folder."""
    if (root / path).is_file():
        return [root / path]
    return [
        each for folder in path.parents[:-1] for each in root.glob(f"{folder}/*/{path.relative_to(folder)}")
    ]


def _without_modules(content):
    """Return the internal names that Python code imports, and its other statements without the mark `slow`."""
    names = set()

    def remove_if_internal(match):
        package, members, _ = match.groups("")
        if package in PUBLIC or not package.startswith(("trinamo.", "testing")):
            return match[0]
        names.update(re.findall(r"\w+", members))
        return f"{match[0].partition('from')[0]}pass"

    code = IMPORT.sub(remove_if_internal, NEUTRAL_LINE.sub("", content.decode()))
    statements = ast.parse(code.replace("warm.run(", "subprocess.run(")).body
    return names, [ast.unparse(each) for each in statements if not isinstance(each, ast.Pass)]


def selected_tests(old, root):
    """Return the paths of the files that must run whole, and `path::function` for single tests."""
    whole, single = set(), set()
    code = b"\n".join(content for path, content in old.items() if path.endswith(".py"))
    mentioned = set(re.findall(rb"(?<!def )\btest_\w+", code))
    changed = changed_files(old, root)
    pages = {path for path in changed if path.endswith(".md")}
    changes = [(path, _changed_tests(PurePosixPath(path), old[path], root)) for path in changed - pages]
    for path, names in [*changes, *_readers_of(pages, old)]:
        # Other code may call a test function, or import it.
        if names is None or any(each.encode() in mentioned for each in names):
            whole.add(path)
        else:
            single |= {f"{path}::{name}" for name in names}
    return pages | affected_files(old, whole) | single


def _readers_of(pages, old):
    """Yield each file that names one of the pages, with the test functions that do. None means that other code does."""
    names = {name for page in pages for name in _names_of(PurePosixPath(page), ())}
    for path, text in _test_code(old).items():
        if _named_files(text) & names:
            statements = map(ast.unparse, ast.parse(text).body)
            tests = [TEST.match(each) for each in statements if _named_files(each) & names]
            yield path, {each[1] for each in tests} if tests and all(tests) else None


def _test_code(old):
    return {path: old[path].decode() for path in old if path.startswith("tests/") and path.endswith(".py")}


def _changed_tests(path, content, root):
    """Return the names of a file's test functions that have changed, or None if anything else in it has."""
    if not (path.is_relative_to("tests") and path.match("test_*.py") and (root / path).is_file()):
        return None
    (old_names, old), (new_names, new) = map(_without_modules, (content, (root / path).read_bytes()))
    old_rest, new_rest = ([each for each in file if not TEST.match(each)] for file in (old, new))
    if old_rest != new_rest or not old_names <= new_names:
        return None
    return {TEST.match(each)[1] for each in set(old) - set(new)}


def affected_files(old, changed):
    """Return the changed paths, and the Python files under tests/ that use one of them, directly or not."""
    code = _test_code(old)
    test_folders = {each.parent for each in map(PurePosixPath, code) if each.name.startswith("test_")}
    entries = _separate_entries(old, test_folders)
    uses = {path: _used_names(PurePosixPath(path), text, entries) for path, text in code.items()}
    # A file knows its own folder, those that its strings name, and those that it imports from.
    known_folders = {
        path: {None, _top_folder(path), *_named_files(text), *map(_top_folder, uses[path])}
        for path, text in code.items()
    }
    affected, new = set(), set(changed)
    while new:
        affected |= new
        samples = [(_top_folder(path), _names_of(PurePosixPath(path), test_folders)) for path in new]
        new = {
            path
            for path in code.keys() - affected
            if any(folder in known_folders[path] and uses[path] & names for folder, names in samples)
        }
    return affected


def _separate_entries(old, test_folders):
    """Return each pair of a folder and a name in it that a test can use without the rest of that folder.

    A change must select tests by that name alone, and a module of that name must import no other module of the folder.
    """
    entries = set()
    for path in map(PurePosixPath, old):
        names = _names_of(path, test_folders)
        entries |= {(folder, name) for folder, name in pairwise(path.parts) if name in names}
    for path in (PurePosixPath(each) for each in old if each.endswith(".py")):
        modules = (package or module for package, _, module in IMPORT.findall(old[str(path)].decode()))
        if any(f"{path.parent}/{module}.py" in old for module in modules):
            entries.discard((path.parent.name, path.name))
    return entries


def _top_folder(path):
    """Return the folder directly under tests/ that has the path, or None if there is none."""
    parts = path.split("/")
    return parts[1] if parts[0] == "tests" and len(parts) > 2 else None


def _used_names(path, text, entries):
    modules = set()
    for package, members, module in IMPORT.findall(text):
        modules |= {package, module, *(f"{package}.{each}" for each in re.findall(r"\w+", members))}
    files = {f"tests/{each.replace('.', '/')}{end}" for each in modules for end in (".py", "/__init__.py")}
    if path.name.startswith("test_"):
        files |= {str(each / "conftest.py") for each in path.parents}
    return files | _named_files(text, entries)


def _named_files(text, entries=()):
    """Return the parts of all paths in strings. A page keeps its folder, because several pages share a name.

    `entries` has pairs of a folder and a name in it. If a path continues with such a name, the folder is left out.
    """
    names = set()
    for path in PATH.findall(text):
        page = PAGE.search(path)
        pairs = pairwise([*path.split("/"), None])
        names.update([page[1]] if page else (pair[0] for pair in pairs if pair not in entries))
    return names


def _names_of(path, test_folders):
    """Return the names by which a test can use a file."""
    names = {str(path)}
    if path.name not in ("conftest.py", "__init__.py"):  # sample projects have their own files of these names
        names.add(path.name)
    if path.suffix == ".md":  # a test reads single pages, but copies whole folders of samples
        names.add(f"{path.parent.name}/{path.name}")
    else:
        names |= {each.name for each in path.parents[:-2] if each not in test_folders}
    return names
