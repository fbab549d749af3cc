"""Finds the file of a Node.js handler, and the programs that it needs."""

import os
import shutil
from collections.abc import Sequence
from pathlib import Path
from typing import Final

from trinamo.server.triggers.functions import NodeModule

_TYPESCRIPT: Final = (".ts", ".mts", ".cts")
SUFFIXES: Final = (".js", ".mjs", ".cjs", *_TYPESCRIPT)  # the first three are in Lambda's order


def find_module(folder: Path, handler: str, entry_points: Sequence[str] = ()) -> NodeModule | None:
    """Return the module of a handler. `dir/app.a.b` is the export `a.b` of `dir/app.js`, or of SAM's entry point `app`."""
    path = folder / handler.lstrip("/")
    stem, _, export = path.name.partition(".")
    entries = [folder / each for each in map(str, entry_points) if Path(each).stem == stem]
    entries.sort(key=lambda each: each.parent.name != path.parent.name)
    found = [(f"{each}{suffix}", export, True) for each in entries for suffix in ("", *SUFFIXES)]
    if "." in export:  # CDK's default name for a function's source is STACK.ID.ts
        found += [(f"{path.with_suffix(each)}", path.suffix[1:], True) for each in _TYPESCRIPT]
    found += [(f"{path.parent / stem}{each}", export, each in _TYPESCRIPT) for each in SUFFIXES]
    for file, name, needs_bundle in found:
        if name and os.path.isfile(file):
            return NodeModule(Path(file).resolve(), name, needs_bundle)
    return None


def node_for(flag: str, module: NodeModule) -> str:
    """Return the path of `node`. Raises `ValueError` if it is missing, or if the module needs a missing esbuild."""
    if (node := shutil.which("node")) is None:
        raise ValueError(f"{flag}: {module.file} needs `node` on the PATH; install Node.js 20 or newer")
    folders = [each / "node_modules" for each in module.file.parents]
    folders += map(Path, filter(None, os.environ.get("NODE_PATH", "").split(os.pathsep)))
    if module.needs_bundle and not any(os.path.isdir(each / "esbuild") for each in folders):
        raise ValueError(f"{flag}: {module.file} needs esbuild; run `npm install -D esbuild` in its project")
    return os.path.abspath(node)
