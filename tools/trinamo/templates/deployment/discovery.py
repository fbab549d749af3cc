"""Finds the templates and the source files of a project, with a bounded search."""

import os
import re
from collections import deque
from collections.abc import Callable, Iterator
from contextlib import suppress
from pathlib import Path
from typing import Final

from trinamo.templates.terraform.files import is_configuration

ENTRIES_MAX: Final = 50_000
BYTES_MAX: Final = 2 << 20  # CloudFormation takes 1 MB
ASSEMBLY: Final = "cdk.out"

_PROGRAMS: Final = {
    "cdk.json": "run `cdk synth`{place}",
    **dict.fromkeys(
        ("serverless.ts", "serverless.js"), "run `serverless package`{place}, and name its template"
    ),
}
_OF_TOOLS: Final = frozenset(
    {"node_modules", "vendor", "site-packages", "__pycache__", "#current-cloud-backend"}
)
_NOT_DEPLOYED: Final = re.compile(
    r"_*(tests?|fixtures?|testdata|snapshots|examples?|samples?|docs?|dist|build)_*"
)
_SUFFIXES: Final = (".json", ".yaml", ".yml", ".template")
_RESOURCE: Final = re.compile(
    r"""Type["']?\s*:\s*["']?AWS::(DynamoDB|Serverless|IAM|Lambda::Function|CloudFormation::Stack)"""
)
_NESTS: Final = re.compile(r"AWS::CloudFormation::Stack|AWS::Serverless::Application|AWS::Include")
_DYNAMODB: Final = re.compile(r"dynamodb:|DynamoDB|aws_dynamodb_|dynamodb-table|SimpleTable")
_LOCAL_MODULE: Final = re.compile(r'\bsource"?\s*[=:]\s*"(\.[^"\0]*)"')


class Repository:
    """The files of the Git repository that has `root`, or else of `root`. Templates are often beside the tested folder."""

    def __init__(self, root: Path) -> None:
        self.root = root
        tops = (each for each in (root, *root.parents) if os.path.exists(each / ".git"))
        top = next(tops, root)
        self.top = root if str(top) == os.path.expanduser("~") else top
        self.is_complete = True
        self.files = list(self._walk())

    def _walk(self) -> Iterator[Path]:
        waiting, count = deque(dict.fromkeys([self.root, self.top])), 0
        while waiting:
            with suppress(OSError), os.scandir(waiting.popleft()) as entries:
                for entry in entries:
                    count += 1
                    if count > ENTRIES_MAX:
                        self.is_complete = False
                        return
                    if entry.name.startswith(".") or entry.name in _OF_TOOLS:
                        continue
                    path = Path(entry.path)
                    if entry.name == ASSEMBLY or entry.is_file(follow_symlinks=False):
                        yield path
                    elif (
                        entry.is_dir(follow_symlinks=False)
                        and path != self.root
                        and not os.path.exists(path / "pyvenv.cfg")
                    ):
                        waiting.append(path)

    def templates(self, spend: Callable[[int], None]) -> list[Path]:
        """Return files, assemblies and root modules. A file that may include others comes before them."""
        found: dict[Path, bool] = {}
        calls: dict[Path, set[Path]] = {}
        relevant: set[Path] = set()
        for path in self.files:
            is_module = is_configuration(path)
            if not (is_module or path.suffix in _SUFFIXES or path.name == ASSEMBLY) or not self._is_deployed(
                path
            ):
                continue
            text = text_in(path)
            spend(10 + len(text) // 200)
            if is_module:
                calls.setdefault(path.parent, set()).update(
                    Path(os.path.normpath(path.parent / each)) for each in _LOCAL_MODULE.findall(text)
                )
            elif path.name == ASSEMBLY or (path.stem == "serverless" and "provider" in text):
                found[path] = True
            elif _RESOURCE.search(text):
                found[path] = bool(_NESTS.search(text))
            else:
                continue
            if path.name == ASSEMBLY or _DYNAMODB.search(text):
                relevant.add(path.parent if is_module else path)
        while callers := {each for each, called in calls.items() if called & relevant} - relevant:
            relevant |= callers
        roots = (calls.keys() & relevant).difference(*calls.values())
        files = sorted(found, key=lambda path: (not found[path], len(path.parts), path))
        return [*(files if relevant else ()), *sorted(roots)]

    def unbuilt(self) -> Iterator[str]:
        """Yield what the user can do about each deployment that is a program, and has no templates yet."""
        for path in self.files:
            if path.name not in _PROGRAMS or not self._is_deployed(path):
                continue
            folder = Path(os.path.relpath(path.parent, self.root)).as_posix()
            if path.name != "cdk.json" or not (path.parent / ASSEMBLY).is_dir():
                yield _PROGRAMS[path.name].format(place="" if folder == "." else f" in {folder}")

    def _is_deployed(self, path: Path) -> bool:
        folders = path.parent.relative_to(os.path.commonpath([self.root, path.parent])).parts
        return not any(map(_NOT_DEPLOYED.fullmatch, folders))

    def shown(self, path: Path | str) -> str:
        """Return a path as the stacks of requests have it."""
        whole = Path(os.path.realpath(path))
        return (whole.relative_to(self.root) if whole.is_relative_to(self.root) else whole).as_posix()


def text_in(path: Path, limit: int = BYTES_MAX) -> str:
    """Return nothing for a file that is too large or is no text."""
    with suppress(OSError, ValueError):
        if path.is_file() and path.stat().st_size <= limit:
            return path.read_text(encoding="utf-8-sig")
    return ""
