"""Guesses from a command line whether a subprocess will run `startup.py`, with which it can use moto despite the guard.

The guard gives a subprocess the cluster's URL, but moto answers only requests for AWS. `startup.py` bridges that gap. Python runs
it at its start only if Trinamo is installed in that Python's environment, and the option -S is not given.
"""

import functools
import importlib.util
import os
import re
import shutil
import sys
from typing import Final

# Python with the option -S, perhaps after other options.
_SKIPS_SITE: Final = re.compile(
    r"""python[\d.]*(?:\.exe)?["']?(?: +-[WX] *\S+| +-[bBEIOPqsu]+)* +-[bBEIOPqsu]*S"""
)
# The program of each command in a shell line, if it is a Python. Assignments of variables may come before it.
_PYTHON_COMMAND: Final = re.compile(r"(?:^|[;&|] )(?:\w+=\S* +)*(\S*python[\d.]*(?:\.exe)?) ")
_TRINAMO_RUN: Final = re.compile(r"\btrinamo(?:\.exe|\.cli\.main)? run [^;&|\n]*")
NOTE: Final = (
    "This test started a subprocess. To keep it from AWS, Trinamo set AWS_ENDPOINT_URL_DYNAMODB.\n"
    "If the subprocess uses moto in another Python environment, install Trinamo there too, or unset that variable."
)


@functools.cache
def is_installed() -> bool:
    """Whether moto is installed."""
    return "moto" in sys.modules or importlib.util.find_spec("moto") is not None


def skips_startup(command: str, path: str | None) -> bool:
    """Whether a command line runs Python without the packages of this environment. `path` is its PATH."""
    # Leave out the arguments of `trinamo run`. It gives its command an endpoint in any case, so that command does not count.
    command = _TRINAMO_RUN.sub("trinamo run", command)
    if _SKIPS_SITE.search(command):
        return True
    if command.startswith(sys.executable):
        return False
    # The programs of one environment are in one folder.
    pythons = filter(None, (shutil.which(name, path=path) for name in _PYTHON_COMMAND.findall(command)))
    return any(_folder_of(python) != _folder_of(sys.executable) for python in pythons)


def may_skip_startup(command: str, path: str | None) -> bool:
    """Like `skips_startup`, but also true of a script or a Makefile, which can run any Python."""
    return skips_startup(command, path) or not command.startswith((sys.executable, "python"))


def _folder_of(program: str) -> str:
    return os.path.realpath(os.path.dirname(program))
