"""Deselects the tests that exist only because Trinamo has installed Trio.

anyio's plugin runs each async test once for every event loop that is installed. So installing Trinamo gives each such test a
*twin* with the parameter `[trio]`. A project keeps its twins if it declares Trio itself.
"""

import functools
import re
from pathlib import Path
from typing import Final

import pytest

_FIXTURE: Final = "anyio_backend"
_DECLARATIONS: Final = (
    "pyproject.toml",
    "setup.cfg",
    "setup.py",
    "tox.ini",
    "Pipfile",
    "environment.y*ml",
    "*requirements*.in",
    "*requirements*.txt",
    "requirements/*.in",
    "requirements/*.txt",
)
_TRIO: Final = re.compile(r"^[^#\n]*\btrio\b", re.MULTILINE | re.IGNORECASE)
_FROZEN: Final = re.compile(r"^outcome==", re.MULTILINE)
"""A list that pins Trio's own dependency has all installed packages, and so those that Trinamo has brought."""


class TrioTwins:
    @pytest.hookimpl(tryfirst=True)
    def pytest_collection_modifyitems(self, config: pytest.Config, items: list[pytest.Item]) -> None:
        declares_trio = functools.cache(_declares_trio)
        twins = [
            item
            for item in items
            if _is_twin(item) and not any(map(declares_trio, _folders_of(item.path, config.rootpath)))
        ]
        if twins:
            config.hook.pytest_deselected(items=twins)
            unwanted = set(twins)
            items[:] = [item for item in items if item not in unwanted]

    @pytest.hookimpl(trylast=True)
    def pytest_collection_finish(self, session: pytest.Session) -> None:
        """anyio adds twins here if a hook of the project has given a test its marker."""
        self.pytest_collection_modifyitems(session.config, session.items)


def _is_twin(item: pytest.Item) -> bool:
    """Whether anyio has given a test Trio. With its own fixture or parameters, the project has asked for Trio."""
    if not hasattr(item, "callspec") or item.callspec.params.get(_FIXTURE) != "trio":
        return False
    if any(
        _FIXTURE in str([*mark.args[:1], mark.kwargs.get("argnames")])
        for mark in item.iter_markers("parametrize")
    ):
        return False
    from trinamo.testing.patches.pytest import fixture_definitions

    definitions = fixture_definitions(item)
    # Only the last definition counts, because it overrides the others.
    return definitions is not None and all(
        each.func.__module__ == "anyio.pytest_plugin" for each in definitions.get(_FIXTURE, ())[-1:]
    )


def _folders_of(test: Path, root: Path) -> list[Path]:
    """Return the folders from that of a test up to pytest's root, and further up to that of its repository."""
    top = next((each for each in (root, *root.parents) if (each / ".git").exists()), root)
    return [root, *(each for each in test.parents if each.is_relative_to(top))]


def _declares_trio(folder: Path) -> bool:
    for path in (each for pattern in _DECLARATIONS for each in folder.glob(pattern)):
        try:
            text = path.read_text(encoding="utf-8", errors="replace")
        except OSError:
            continue
        if _TRIO.search(text) and not _FROZEN.search(text):
            return True
    return False
