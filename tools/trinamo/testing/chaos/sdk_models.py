"""Lets the extra runs of tests share the models that botocore reads from JSON files.

A mock gives each test a new session, which parses them again. That takes longer than most repeats. A recorded call also keeps its
session alive, so the copies would fill the memory and slow down the garbage collector.
"""

import functools
import gc
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any


@contextmanager
def shared_models() -> Iterator[None]:
    """Parse each file and list each folder only once in this block."""
    loader = getattr(sys.modules.get("botocore.loaders"), "JSONFileLoader", None)
    if loader is None:
        yield
        return
    original = loader.load_file
    load = functools.cache(functools.partial(original, loader()))
    loader.load_file = lambda self, file_path: (
        load(file_path) if type(self) is loader else original(self, file_path)
    )
    finder = sys.modules["botocore.loaders"].Loader
    list_services = finder.list_available_services
    services: dict[tuple[str, ...], list[str]] = {}

    def list_once(self: Any, type_name: str) -> list[str]:
        if (key := (type_name, *self.search_paths)) not in services:
            services[key] = list_services(self, type_name)
        return services[key]

    finder.list_available_services = list_once
    gc.freeze()  # each full collection would visit the models of the first pass
    try:
        yield
    finally:
        gc.unfreeze()
        finder.list_available_services = list_services
        loader.load_file = original
