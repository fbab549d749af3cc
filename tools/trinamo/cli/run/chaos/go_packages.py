"""Finds the Go packages that a `go test` runs, and that may send requests. It reads their text, and runs no tool."""

import re
from collections import defaultdict
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Final

_COMMENT: Final = re.compile(r"(^|\s)//[^\n]*")
_IMPORTED_NAME: Final = re.compile(r'/([\w.-]+)"')
_MODULE_NAME: Final = re.compile(r"^module\s+(?:\S*/)?(\S+)", re.MULTILINE)


def sources_under_test(arguments: Sequence[str], project: Path, *, or_any: bool = False) -> list[str]:
    """Return the code of each such package. With `or_any`, all tested packages count if none of them seems to send requests."""
    folders = {file.parent for file in project.rglob("*.go") if _is_own(file.parent.relative_to(project))}
    sources = {folder: "\n".join(map(_text_of, folder.glob("*.go"))) for folder in folders}
    paths = (each for each in arguments if each == "." or each.startswith("./"))
    patterns = [each for each in paths if (project / each.removesuffix("/...")).is_dir()]
    named = {folder for folder in folders if any(_matches(each, project, folder) for each in patterns)}
    tested = {folder for folder in (named if patterns else folders) if any(folder.glob("*_test.go"))}
    chosen = tested & _with_requests(sources) or (tested if or_any else set())
    return [_COMMENT.sub("", sources[folder]) for folder in chosen]


def _is_own(folder: Path) -> bool:
    """Go's `./...` skips these folders too."""
    return not any(part in ("vendor", "testdata") or part.startswith((".", "_")) for part in folder.parts)


def _matches(pattern: str, project: Path, folder: Path) -> bool:
    if pattern.endswith("/..."):
        return folder.is_relative_to(project / pattern.removesuffix("/..."))
    return folder == project / pattern


def _with_requests(sources: Mapping[Path, str]) -> set[Path]:
    """Return the packages that name DynamoDB, or import such a package at any depth."""
    importers: defaultdict[str, list[Path]] = defaultdict(list)
    for folder, source in sources.items():
        for name in set(_IMPORTED_NAME.findall(source)):
            importers[name].append(folder)
    found = {folder for folder, source in sources.items() if "dynamodb" in source.lower()}
    waiting = list(found)
    while waiting:
        new = set(importers.pop(_name_of(waiting.pop()), ())) - found
        found |= new
        waiting += new
    return found


def _name_of(folder: Path) -> str:
    """Return the last part of a package's import path."""
    module = _MODULE_NAME.search(_text_of(folder / "go.mod"))
    return module[1] if module else folder.name


def _text_of(file: Path) -> str:
    return file.read_text(encoding="utf-8", errors="replace") if file.is_file() else ""
