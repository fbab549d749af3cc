"""What the tests must allow for with the old versions of anyio that `pyproject.toml` permits."""

import asyncio
import gc
import warnings
from importlib.metadata import version

ANYIO_VERSION = tuple(map(int, version("anyio").split(".")[:2]))


def run_with_cancellations(coroutine):
    """Like `asyncio.run`. Before anyio 4.16, a canceled `connect_tcp` may leave its connection to the garbage collector."""
    if ANYIO_VERSION >= (4, 16):
        return asyncio.run(coroutine)
    with warnings.catch_warnings():
        warnings.filterwarnings("ignore", "unclosed (transport|<socket)", ResourceWarning)
        try:
            return asyncio.run(coroutine)
        finally:
            gc.collect()  # or the warning would fail a later test
