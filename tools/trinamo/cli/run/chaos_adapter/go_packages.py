"""Finds the Go packages that a `go test` runs, and that may send requests. It reads their text, and runs no tool."""

import re
from collections import defaultdict
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Final

_COMMENT: Final = re.compile(r"(^|\s)//[^\n]*")
_IMPORTED_NAME: Final = re.compile(r'/([\w.-]+)"')
_MODULE: Final = re.compile(r"^module\s+(\S+)", re.MULTILINE)
_CONSTRAINT: Final = re.compile(r"^//go:build\s+(.*)", re.MULTILINE)
_TAGS_FLAG: Final = re.compile(r"-tags[ =]([\w.,]+(?: \w[\w.]*(?!\S))*)")
_OTHER_PACKAGES: Final = re.compile(r"all|-C(=.*)?|.*(\.\.\.|\.go)")
_GO_TAG: Final = re.compile(r"linux|darwin|windows|unix|\w+bsd|amd64|arm64|cgo|gc|race|go1\.\d+")
"""Tags that Go may set by itself."""


def sources_under_test(arguments: Sequence[str], project: Path, *, or_any: bool = False) -> list[str]:
    """Return the code of each such package. With `or_any`, all tested packages count if none of them seems to send requests."""
    folders = {file.parent for file in project.rglob("*.go") if _is_own(file.parent.relative_to(project))}
    tags = set(re.split(r"[, ]", ["", *_TAGS_FLAG.findall(" ".join(arguments))][-1]))
    named_files = {
        project / each for each in arguments if each.endswith(".go")
    }  # Go ignores their constraints
    files = {
        folder: [each for each in folder.glob("*.go") if each in named_files or _is_built(each, tags)]
        for folder in folders
    }
    sources = {folder: "\n".join(map(_text_of, files[folder])) for folder in folders}
    patterns = _patterns_of(arguments, project)
    named = {folder for folder in folders if any(_matches(each, project, folder) for each in patterns)}
    tested = {folder for folder in named if any(each.name.endswith("_test.go") for each in files[folder])}
    chosen = tested & _with_requests(sources) or (tested if or_any else set())
    return [_COMMENT.sub("", sources[folder]) for folder in chosen]


def _patterns_of(arguments: Sequence[str], project: Path) -> list[str]:
    """Return the command's packages as relative paths. It may name them in a way that leaves all of them possible."""
    module = _module_of(project)
    paths = (
        "." + each.removeprefix(module) if module and f"{each}/".startswith(f"{module}/") else each
        for each in arguments[1:]
    )
    relative = (each for each in paths if each == "." or each.startswith("./"))
    patterns = [each for each in relative if (project / each.removesuffix("/...")).is_dir()]
    may_name_others = any(map(_OTHER_PACKAGES.fullmatch, arguments[1:]))
    return patterns or ["." if any(project.glob("*_test.go")) and not may_name_others else "./..."]


def _is_built(file: Path, tags: set[str]) -> bool:
    """Whether the file's build constraint may hold. One with parentheses is not evaluated."""
    constraint = _CONSTRAINT.search(_text_of(file))
    if constraint is None or "(" in constraint[1]:
        return True
    choices = (re.findall(r"!?[\w.]+", choice) for choice in constraint[1].split("||"))
    return any(all(_may_hold(term, tags) for term in terms) for terms in choices)


def _may_hold(term: str, tags: set[str]) -> bool:
    return term[1:] not in tags if term.startswith("!") else term in tags or bool(_GO_TAG.fullmatch(term))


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
    return _module_of(folder).rpartition("/")[2] or folder.name


def _module_of(folder: Path) -> str:
    module = _MODULE.search(_text_of(folder / "go.mod"))
    return module[1] if module else ""


def _text_of(file: Path) -> str:
    return file.read_text(encoding="utf-8", errors="replace") if file.is_file() else ""
