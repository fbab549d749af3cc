"""Tells all nodes that a version of the catalog exists, and waits until they know (docs/design/routing.md, rule 10).

A node that lacks this version then reads the catalog before it answers a request. So none answers without a change that was
acknowledged, although only a number was sent.
"""

from contextlib import suppress

import attrs

from trinamo.actor import ActorSystem, Request
from trinamo.base import OperatingError
from trinamo.wire import Message


@attrs.frozen
class VersionNoted(Message):
    """The answer to `AnnounceVersion`."""

    WIRE = "catalog.version_noted"


@attrs.frozen
class AnnounceVersion(Request[VersionNoted]):
    """This version of the catalog is committed."""

    WIRE = "catalog.announce_version"
    version: int


async def announce_version(
    system: ActorSystem, actor: str, version: int, now: float, deadline: float
) -> None:
    """Return when each other node has noted the version, or is suspected to have failed, or at `deadline`."""
    asked = [
        system.ask(node, actor, AnnounceVersion(version), deadline)
        for node in system.peers
        if not system.suspects(node, now)
    ]
    for reply in asked:
        with suppress(OperatingError):  # a node that is cut off stops trusting its view by itself
            await reply.wait()
