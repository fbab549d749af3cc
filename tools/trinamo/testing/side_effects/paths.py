"""A private copy of `os.path`. The shared one calls functions of `os`, which a test may have mocked or may be counting."""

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
