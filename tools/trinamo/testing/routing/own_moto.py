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
_REPLACES_PATH: Final = re.compile(r"\bPYTHONPATH=(?!\S*[$%]\{?PYTHONPATH)")


@functools.cache
def is_installed() -> bool:
    return "moto" in sys.modules or importlib.util.find_spec("moto") is not None


def startup_variables(given: Mapping[str, str], guard_url: str) -> dict[str, str]:
    """Return the variables to add to the environment `given`."""
    path = os.pathsep.join(filter(None, (_FOLDER, os.fsdecode(given.get("PYTHONPATH", "")))))
    return {"PYTHONPATH": path, "TRINAMO_GUARD_URL": guard_url}


def skips_startup(command: str) -> bool:
    """Whether a command line shows that its Python ignores the inherited PYTHONPATH."""
    return bool(_IGNORES_PATH.search(command) or _REPLACES_PATH.search(command))
