"""Warns about an option of the plugin that is given twice with different values.

The last value still counts, so that the command line can override `addopts`. The warning is a line on stderr, because
`-W error` would turn one of pytest's into a failure.
"""

import argparse
import sys
from typing import Any, Final

import pytest

_REPLACED: Final = "dynamodb_replaced_options"


class _StoreLast(argparse.Action):
    """Stores a value, and records the option if that replaces another value."""

    def __call__(
        self,
        parser: argparse.ArgumentParser,
        namespace: argparse.Namespace,
        value: Any,
        flag: str | None = None,
    ) -> None:
        if getattr(namespace, self.dest, None) not in (self.default, value):
            setattr(
                namespace, _REPLACED, sorted({*getattr(namespace, _REPLACED, ()), self.option_strings[0]})
            )
        setattr(namespace, self.dest, value)


class Options:
    """A group of pytest's options, in which each option with one value notices a repetition."""

    def __init__(self, group: pytest.OptionGroup) -> None:
        self._group = group

    def addoption(self, name: str, **settings: Any) -> None:
        """Like `OptionGroup.addoption`."""
        self._group.addoption(name, **{"action": _StoreLast, **settings})


def warn_of_repeated(config: pytest.Config) -> None:
    """Write a line for each option that lost a value. The workers of xdist leave that to their controller."""
    if not hasattr(config, "workerinput"):
        for name in getattr(config.option, _REPLACED, ()):
            sys.stderr.write(f"trinamo: {name} is given more than once; only the last one is used\n")
