"""Finds the project's files that a module imports from, without running or parsing it."""

import os
import re
from collections.abc import Iterator
from pathlib import Path
from typing import Final

_FROM_IMPORT: Final = re.compile(rb"^from ([\w.]+) import (\([^)]*|.*)", re.MULTILINE)
_NAME: Final = re.compile(rb"\w+|\*")
_COMMENT_OR_ALIAS: Final = re.compile(rb"#.*|\bas\s+\w+")


def imported_names(source: bytes) -> Iterator[tuple[str, set[str]]]:
    """Yield the module and the names of each top-level `from … import …`."""
    for module, listed in _FROM_IMPORT.findall(source):
        names = _NAME.findall(_COMMENT_OR_ALIAS.sub(b"", listed))
        yield module.decode(), {name.decode() for name in names}


def module_files(name: str, folder: Path, root: Path) -> Iterator[Path]:
    """Yield the files that a module name can mean in an import from `folder`.

    `sys.path` is not complete yet. So an absolute name is tried in each folder up to the project's `root`, and in `src`.
    """
    bases = [each for each in (folder, *folder.parents) if each.is_relative_to(root)]
    level = len(name) - len(name.lstrip("."))  # the dots of a relative import
    for base in bases[level - 1 : level] if level else (*bases, root / "src"):
        stem = base.joinpath(*name.split("."))
        yield from filter(os.path.isfile, (Path(f"{stem}.py"), stem / "__init__.py"))
