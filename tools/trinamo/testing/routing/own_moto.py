"""Makes a guarded subprocess run `startup/sitecustomize.py`, with which it can use its own moto."""

import functools
import importlib.util
import os
import re
import sys
from collections.abc import Mapping
from pathlib import Path
from typing import Final

_FOLDER: Final = str(Path(__file__).with_name("startup"))
_IGNORES_PATH: Final = re.compile(
    r"""python[\d.]*(?:\.exe)?["']?(?: +-[WX] *\S+| +-[bBOPqsu]+)* +-[bBOPqsu]*[IES]"""
)
_ASSIGNED_PATH: Final = re.compile(r"""\bPYTHONPATH=((?:"[^"]*"|\$\([^)]*\)|\S)*)""")
_INHERITED_PATH: Final = re.compile(r"[$%]\{?PYTHONPATH")
PATH_NOTE: Final = (
    "This test started a subprocess. To keep it from AWS, Trinamo set AWS_ENDPOINT_URL_DYNAMODB and added a folder to PYTHONPATH.\n"
    "If the subprocess replaces or ignores PYTHONPATH, its own moto gets no DynamoDB requests.\n"
    "A default such as ${PYTHONPATH:-src} does not apply either. Write PYTHONPATH=src:$PYTHONPATH, and avoid python -I, -E and -S."
)


@functools.cache
def is_installed() -> bool:
    return "moto" in sys.modules or importlib.util.find_spec("moto") is not None


def startup_variables(given: Mapping[str, str], guard_url: str) -> dict[str, str]:
    """Return the variables to add to the environment `given`."""
    path = os.pathsep.join(filter(None, (_FOLDER, os.fsdecode(given.get("PYTHONPATH", "")))))
    return {"PYTHONPATH": path, "TRINAMO_GUARD_URL": guard_url}


def skips_startup(command: str) -> bool:
    """Whether a command line shows that its Python ignores the inherited PYTHONPATH."""
    keeps_path = all(map(_INHERITED_PATH.search, _ASSIGNED_PATH.findall(command)))
    return bool(_IGNORES_PATH.search(command)) or not keeps_path


def may_skip_startup(command: str) -> bool:
    """Like `skips_startup`, but also true of a script or a Makefile, which can set PYTHONPATH unseen."""
    return skips_startup(command) or not command.startswith((sys.executable, "python"))
