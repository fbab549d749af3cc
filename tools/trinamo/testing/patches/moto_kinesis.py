"""The private names of moto's Kinesis, and a lock that lets a cluster's thread write to it while the test reads."""

import functools
import os
import sys
import threading
from collections.abc import Callable
from typing import Any, Final

from trinamo.testing.patches.support import patch_when_imported

_MODELS: Final = "moto.kinesis.models"

streams_lock: Final = threading.RLock()
"""moto holds it while it uses the records of a shard, or drops its data."""


def find_stream(arn: str) -> Any:
    """Return moto's object for a data stream, or None."""
    region, account = arn.split(":")[3:5]
    backends = getattr(sys.modules.get(_MODELS), "kinesis_backends", {})
    backend = dict.get(dict.get(backends, account, {}), region)  # an index would create the backend
    return None if backend is None else backend.streams.get(arn.rpartition("/")[2])


@functools.cache
def guard_streams() -> None:
    """Make moto take `streams_lock`, for the life of the process."""
    patch_when_imported(_MODELS, _guard, "a read of Kinesis can fail during a delivery")
    if sys.platform != "win32":
        # A fork waits for the lock. Otherwise the child could inherit it from a thread that the child does not have.
        release = streams_lock.release
        os.register_at_fork(before=streams_lock.acquire, after_in_parent=release, after_in_child=release)


def _guard(module: Any) -> None:
    for name in "get_records", "get_sequence_number_at", "put_record":
        setattr(module.Shard, name, _with_lock(getattr(module.Shard, name)))
    if hasattr(getattr(module, "BackendDict", None), "reset"):  # since moto 5
        module.BackendDict.reset = staticmethod(_with_lock(module.BackendDict.reset))


def _with_lock(original: Callable[..., Any]) -> Callable[..., Any]:
    @functools.wraps(original)
    def locked(*arguments: Any, **keywords: Any) -> Any:
        with streams_lock:
            return original(*arguments, **keywords)

    return locked
