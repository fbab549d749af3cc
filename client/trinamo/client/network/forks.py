"""Keeps a forked child away from the sockets of its parent.

It is not enough that the child opens its own connections. An inherited event loop would still read the parent's
responses, and closing a stream would remove the socket from the epoll instance that both processes share. So the
child's descriptors are redirected to the null device. Its streams can then be closed as usual.
"""

import contextlib
import os
from typing import Any
from weakref import WeakKeyDictionary

from anyio.abc import SocketAttribute, SocketStream

_sockets: WeakKeyDictionary[SocketStream, tuple[Any, os.stat_result]] = WeakKeyDictionary()


def keep_from_children(stream: Any) -> None:
    """Disconnect this stream in each child that the process forks."""
    if isinstance(stream, SocketStream) and hasattr(os, "fork"):
        with contextlib.suppress(OSError):  # the peer has already reset the connection
            raw = stream.extra(SocketAttribute.raw_socket)
            _sockets[stream] = raw, os.fstat(raw.fileno())


def _disconnect() -> None:
    while _sockets:
        _, (raw, identity) = _sockets.popitem()
        with contextlib.suppress(OSError):  # the socket is closed
            if os.path.samestat(os.fstat(raw.fileno()), identity):  # a descriptor can be reused
                null = os.open(os.devnull, os.O_RDWR)
                os.dup2(null, raw.fileno(), inheritable=False)
                os.close(null)


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_disconnect)
