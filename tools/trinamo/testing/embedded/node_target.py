"""The result of `cluster.via(node)`: `connect(cluster.via("n1"))` gives a client whose requests go only to the node n1."""

from collections.abc import Awaitable, Callable

import attrs


@attrs.frozen
class NodeTarget:
    """A target for `trinamo.client.connect` that reaches only one node.

    `call` performs an operation, and returns the status and the body, or None if the response is lost. The client uses
    `seed_for_client` to seed its retry pauses, so that a cluster with a seed repeats its run.
    """

    node: str
    call: Callable[..., Awaitable[tuple[int, bytes] | None]] = attrs.field(repr=False)
    _seeds: Callable[[], str | None] = attrs.field(default=lambda: None, repr=False, eq=False)

    def seed_for_client(self) -> str | None:
        return self._seeds()
