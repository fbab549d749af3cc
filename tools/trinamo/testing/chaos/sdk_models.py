"""Lets the extra runs of tests share the models that botocore reads from JSON files.

A mock gives each test a new session, which parses them again. That takes longer than most repeats. A recorded call also keeps its
session alive, so the copies would fill the memory and slow down the garbage collector.
"""

import functools
import sys
from collections.abc import Iterator
from contextlib import contextmanager


@contextmanager
def shared_models() -> Iterator[None]:
    """Parse each file only once in this block."""
    loader = getattr(sys.modules.get("botocore.loaders"), "JSONFileLoader", None)
    if loader is None:
        yield
        return
    original = loader.load_file
    load = functools.cache(functools.partial(original, loader()))
    loader.load_file = lambda self, file_path: (
        load(file_path) if type(self) is loader else original(self, file_path)
    )
    try:
        yield
    finally:
        loader.load_file = original
