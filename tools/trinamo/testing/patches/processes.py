"""Gives subprocesses environment variables that this process must not have."""

import functools
import os
import subprocess
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from typing import Any, Final

from trinamo.testing.patches.support import patch_when_imported, replace

Additions = Callable[[Mapping[str, str], str], Mapping[str, str]]
"""Gets a subprocess's environment and command line. Returns the variables to add."""

_ENV_POSITION: Final = 10  # among the arguments of Popen

_additions: Additions | None = None


@contextmanager
def added_for_subprocesses(additions: Additions) -> Iterator[None]:
    global _additions
    _patch()
    _additions = additions
    try:
        yield
    finally:
        _additions = None


@functools.cache
def _patch() -> None:
    original = subprocess.Popen.__init__

    @replace(subprocess.Popen, "__init__")
    def start(process: Any, *arguments: Any, **named: Any) -> None:
        __tracebackhide__ = True
        is_positional = len(arguments) > _ENV_POSITION
        given = arguments[_ENV_POSITION] if is_positional else named.get("env")
        if given is None or given is getattr(os, "environb", None):  # environb rejects names that are text
            given = os.environ
        command = _command_line(arguments[0] if arguments else named.get("args"))
        if _additions is not None and isinstance(given, Mapping) and (added := _additions(given, command)):
            if is_positional:
                arguments = (*arguments[:_ENV_POSITION], {**given, **added}, *arguments[_ENV_POSITION + 1 :])
            else:
                named["env"] = {**given, **added}
        original(process, *arguments, **named)

    _wrap_inheriting(os, "system")
    patch_when_imported(
        "multiprocessing.util",
        lambda module: _wrap_inheriting(module, "spawnv_passfds"),
        "its processes can reach AWS",
    )


def _command_line(command: object) -> str:
    if isinstance(command, list | tuple):
        return " ".join(map(_command_line, command))
    return os.fsdecode(command) if isinstance(command, str | bytes | os.PathLike) else ""


def _wrap_inheriting(module: Any, name: str) -> None:
    """Wrap a function whose subprocess gets the environment of the C library, which `os.environ` does not show."""
    original = getattr(module, name)

    @replace(module, name)
    def start(*arguments: Any, **named: Any) -> Any:
        added = {} if _additions is None else _additions(os.environ, _command_line(arguments))
        for variable, value in added.items():
            os.putenv(variable, value)
        try:
            return original(*arguments, **named)
        finally:
            for variable in added:
                if variable in os.environ:
                    os.putenv(variable, os.environ[variable])
                else:
                    os.unsetenv(variable)
