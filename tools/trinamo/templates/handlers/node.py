"""Finds the file of a Node.js handler, and the programs that it needs."""

import os
import shutil
from pathlib import Path
from typing import Final

from trinamo.server.triggers.functions import NodeModule
from trinamo.templates.survey import Code

_TYPESCRIPT: Final = (".ts", ".mts", ".cts")
SUFFIXES: Final = (".js", ".mjs", ".cjs", *_TYPESCRIPT)  # the first three are in Lambda's order


def find_module(code: Code) -> NodeModule | None:
    """Return the module of a handler. `dir/app.a.b` is the export `a.b` of `dir/app.js`, or of SAM's entry point `app`."""
    folder = code.directory or Path()
    path = folder / code.handler.lstrip("/")
    stem, _, export = path.name.partition(".")
    entries = [folder / each for each in map(str, code.entries) if Path(each).stem == stem]
    entries.sort(key=lambda each: each.parent.name != path.parent.name)
    found = [(f"{each}{suffix}", True) for each in entries for suffix in ("", *SUFFIXES)]
    found += [(f"{path.parent / stem}{each}", each in _TYPESCRIPT) for each in (*SUFFIXES, "/index.js")]
    for file, needs_bundle in found:
        if export and os.path.isfile(file):
            return NodeModule(Path(file).resolve(), export, needs_bundle)
    return None


def find_named(path: Path) -> NodeModule | None:
    """A flag may also name a file with a dot, as in `app.ts.handler`, or in `stack.audit.handler` for CDK."""
    for file in (path.parent / f"{path.stem}{each}" for each in ("", *SUFFIXES)):
        if module := module_of(file, path.suffix[1:]):
            return module
    return find_module(Code(path.name, path.parent))


def module_of(file: Path, export: str) -> NodeModule | None:
    """Return None unless this is a JavaScript or TypeScript file."""
    if file.suffix in SUFFIXES and os.path.isfile(file):
        return NodeModule(file.resolve(), export, file.suffix in _TYPESCRIPT)
    return None


def node_for(flag: str, module: NodeModule) -> str:
    """Return the path of `node`. Raises `ValueError` if it is missing, or if the module needs a missing esbuild."""
    if (node := shutil.which("node")) is None:
        raise ValueError(f"{flag}: {module.file} needs `node` on the PATH; install Node.js")
    folders = [each / "node_modules" for each in module.file.parents]
    folders += map(Path, filter(None, os.environ.get("NODE_PATH", "").split(os.pathsep)))
    if module.needs_bundle and not any(os.path.isdir(each / "esbuild") for each in folders):
        raise ValueError(f"{flag}: {module.file} needs esbuild; run `npm install -D esbuild` in its project")
    return os.path.abspath(node)
