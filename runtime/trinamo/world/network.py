"""The network contract: channels that carry frames (`trinamo.wire.frame`) between nodes.

A channel delivers frames whole. It may lose, delay, duplicate and reorder them (a simulated one does, TCP
does not), and it may end; it never delivers part of a frame or joins two. A frame may arrive corrupt: the receiver checks it.
"""

from collections.abc import Awaitable, Callable
from contextlib import AbstractContextManager
from typing import Protocol

from trinamo.base import LinkDown, NodeId, WireError
from trinamo.base.log import Logger

_log = Logger("trinamo.world")


class Channel(Protocol):
    """One connection between two nodes. Both ends send and receive. At each end several tasks may send and one receives."""

    async def send(self, frame: bytes) -> None:
        """Send one frame, waiting while the channel is full. Raises `LinkDown` when the channel has ended."""

    async def receive(self) -> bytes:
        """Wait for the next frame. Raises `LinkDown` when the channel has ended, `WireError` for a corrupt stream."""

    async def aclose(self) -> None:
        """End the channel on both sides. Safe to call twice."""

    def send_nowait(self, frame: bytes) -> bool:
        """Send one frame without waking a task. The other end may process it before this returns.

        Returns False if nothing was sent, and the caller must use `send`: the channel is full, has ended, or is encrypted.
        After True the channel sends the whole frame before any later one, unless it ends.
        """

    def partial_size(self) -> int:
        """Return how many bytes of an incomplete frame have arrived."""

    def intercept(self, consume: Callable[[bytes], bool], batch: AbstractContextManager[None]) -> None:
        """Allow the channel to offer frames to `consume` while `receive` waits, without waking that task.

        If `consume` returns False, `receive` returns that frame, and later ones do not overtake it. Frames that arrive
        together, also on other channels with the same `batch`, may be offered within one block of `batch`.
        """


class Network(Protocol):
    """Connects a node with its peers."""

    async def connect(self, peer: NodeId) -> Channel:
        """Open a channel to `peer`. Raises `LinkDown` when it cannot be reached."""

    async def serve(self, accept: Callable[[Channel], Awaitable[None]]) -> None:
        """Run `accept`, in a task of its own, for each channel that a peer opens, until cancelled."""

    def sever(self) -> None:
        """End all channels at once and allow no new ones, because the node crashes."""


async def serve_channel(accept: Callable[[Channel], Awaitable[None]], channel: Channel) -> None:
    """Run `accept`, then close `channel`. Errors end here: links break and are opened again."""
    try:
        await accept(channel)
    except LinkDown, WireError:
        pass
    except Exception:  # noqa: BLE001 - a bug ends this channel, not the node
        _log.exception("channel failed")
    finally:
        await channel.aclose()
