"""A private copy of `os.path`. The shared one calls functions of `os`, which a test may have mocked or may be counting.

The sensors run in the middle of a test, and must neither be fooled by its mocks nor add calls to them. So this module
executes the source of `os.path` once more, and gives that copy a frozen copy of `os`. Type checkers see the ordinary
module.
"""

import importlib.util
import os
from types import SimpleNamespace
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from os import path as _path
else:
    _path = importlib.util.module_from_spec(importlib.util.find_spec(os.path.__name__))
    _path.__spec__.loader.exec_module(_path)
    _path.os = SimpleNamespace(**vars(os))

basename, dirname, isabs = _path.basename, _path.dirname, _path.isabs
join, realpath = _path.join, _path.realpath
