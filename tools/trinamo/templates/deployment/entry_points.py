"""Finds the source code of a function's handler, without running any of it."""

import re
from collections import defaultdict
from collections.abc import Iterator
from pathlib import Path
from typing import Final

import orjson

from trinamo.bugs.chaos.deployment.model import EntryPoint
from trinamo.templates.deployment.discovery import Repository, text_in
from trinamo.templates.survey import Code

_SUFFIXES: Final = (".py", ".ts", ".mts", ".cts", ".js", ".mjs", ".cjs")
_BUILT: Final = ("dist", "build", ".build", "out")
_USUAL_NAMES: Final = ("index", "main", "app", "handler", "lambda", "lambda_function")
_BUNDLE_BYTES_MAX: Final = 16 << 20
_BUNDLED_FILE: Final = re.compile(r"\n// (\S+\.[mc]?[jt]s)\n")
_CONTINUATION: Final = r"(?:\r?\n(?:[ \t)}\].].*)?)*"
_FUNCTION_BODY: Final = re.compile(r"=>|\bfunction\b|\blambda\b")
_WRAPPED: Final = re.compile(r"(?:^|\()\s*(\w+)\s*(?=[,);]|$)")
_IMPORTS: Final = (
    re.compile(r"^from (?P<module>[\w.]+) import (?P<names>\([^()]*\)|.*)", re.MULTILINE),
    re.compile(r"""\{(?P<names>[^{}]*)\}\s*(?:from|= require\()\s*["'](?P<module>\.[^"']*)"""),
)


class EntryPoints:
    def __init__(self, repository: Repository) -> None:
        self._repository = repository
        self._by_stem: defaultdict[str, list[Path]] = defaultdict(list)
        for path in repository.files:
            if path.suffix in _SUFFIXES:
                self._by_stem[path.stem].append(path)

    def find(self, code: Code) -> tuple[EntryPoint | None, str | None]:
        """Return the handler and the directory of a function, as far as they are known."""
        module, _, name = code.handler.removeprefix("./").rpartition(".")
        has_directory = code.directory is not None and code.directory.is_dir() and not code.is_asset
        package = self._repository.shown(code.directory) if code.directory and has_directory else None
        if not module:
            return None, package
        path = next(self._declared(code, module), None)
        if path is not None and code.is_asset:
            path = self._original(path, module)
        if path is not None:
            return self._entry_point(path, name, code.directory, is_certain=True), package
        if code.archive is not None:
            folder = code.archive.parent
            beside = code._replace(directory=folder.parent if folder.name in _BUILT else folder)
            if path := next(self._declared(beside, module), None):
                return self._entry_point(
                    path, name, beside.directory, is_certain=module not in _USUAL_NAMES
                ), None
        if has_directory or code.is_asset or module in _USUAL_NAMES:
            return None, package
        # A script builds the archive, so only the handler's own path tells its source.
        stem = module.replace(".", "/")
        if len(found := self._ending_with(stem)) != 1:
            return None, None
        return self._entry_point(found[0], name, None, is_certain="/" in stem), None

    def _declared(self, code: Code, module: str) -> Iterator[Path]:
        if code.directory is None:
            return
        yield from (code.directory / each for each in code.entries if Path(each).stem == Path(module).name)
        for stem in (code.directory / module, code.directory / module.replace(".", "/")):
            # Tests run the source of compiled code.
            for at, folder in enumerate(stem.parts):
                if folder in _BUILT and at >= len(self._repository.top.parts):
                    for source in ("src", ""):
                        yield from _files(Path(*stem.parts[:at], source, *stem.parts[at + 1 :]))
            yield from _files(stem)

    def _ending_with(self, stem: str) -> list[Path]:
        parts = tuple(each for each in Path(stem).parts if each != "..")
        return [
            each for each in self._by_stem[parts[-1]] if each.with_suffix("").parts[-len(parts) :] == parts
        ]

    def _original(self, copy: Path, module: str) -> Path | None:
        """Return the file that CDK has copied, or the entry of its bundle, which esbuild writes last."""
        text = text_in(copy, _BUNDLE_BYTES_MAX)
        found = [each for each in self._ending_with(module.replace(".", "/")) if text_in(each) == text]
        if not found:
            source_map = Path(f"{copy}.map")
            sources = _BUNDLED_FILE.findall(text) or orjson.loads(text_in(source_map) or "{}").get("sources")
            found = self._ending_with(sources[-1].rpartition(".")[0]) if sources else []
        return found[0] if len(found) == 1 else None

    def _entry_point(self, path: Path, name: str, directory: Path | None, *, is_certain: bool) -> EntryPoint:
        """A handler may be another function under a new name, as in `handler = middy(create)`."""
        text, shown = text_in(path), self._repository.shown
        start = rf"^(?:export )?(?:const |let |var |(?:module\.)?exports\.)?{re.escape(name)}\b[^=\n(.]*="
        names, lines = {name}, range(0)
        if assigned := re.search(rf"{start}(.*{_CONTINUATION})", text, re.MULTILINE):
            first = text.count("\n", 0, assigned.start()) + 1
            lines = range(first, first + assigned[0].rstrip().count("\n") + 1)
            if not _FUNCTION_BODY.search(assigned[1]):
                names.update(_WRAPPED.findall(assigned[1].strip()))
        functions = {(shown(path), each) for each in names}
        functions |= {
            (shown(file), each) for file, each in _imported(path, text, names, directory or path.parent)
        }
        return EntryPoint(shown(path), frozenset(functions), lines, is_certain)


def _files(stem: Path) -> list[Path]:
    paths = [*(Path(f"{stem}{each}") for each in _SUFFIXES), stem / "__init__.py"]
    return [each for each in paths if each.is_file()]


def _imported(path: Path, text: str, names: set[str], directory: Path) -> Iterator[tuple[Path, str]]:
    """Yield the file and the original name of each of the names that a module imports."""
    for found in (each for pattern in _IMPORTS for each in pattern.finditer(text)):
        module = found["module"]
        if path.suffix == ".py":
            dots = len(module) - len(module.lstrip("."))
            stem = (path.parents[dots - 1] if dots else directory) / module[dots:].replace(".", "/")
        else:
            stem = path.parent / re.sub(r"\.[mc]?[jt]s$", "", module)
        for original, alias in re.findall(r"(\w+)(?:(?: as |: )(\w+))?", found["names"]):
            if (alias or original) in names:
                yield from ((each, original) for each in _files(stem))
