"""The transport to a cluster in the same process, without sockets and HTTP. It passes JSON bytes, so no object is shared."""

from collections.abc import Mapping
from typing import Any, Protocol, runtime_checkable

from trinamo.client.errors import error_of
from trinamo.client.network.transport import Lost, dump, load


@runtime_checkable
class InProcess(Protocol):
    """A cluster in the same process: `trinamo.testing.cluster()` or `cluster_in_thread()`."""

    async def call(
        self, operation: str, body: bytes, *, key: str = "", region: str = ""
    ) -> tuple[int, bytes] | None:
        """Perform an operation. Return the status and body of its answer, None if the answer was lost."""


class InProcessTransport:
    """Calls a cluster. `key` and `region` select the account and region of the tables."""

    def __init__(self, cluster: InProcess, key: str, region: str) -> None:
        self._cluster = cluster
        self._key = key
        self._region = region

    def __repr__(self) -> str:
        return f"<InProcessTransport {self._cluster!r}>"

    async def call(self, operation: str, parameters: Mapping[str, Any]) -> dict[str, Any]:
        answer = await self._cluster.call(operation, dump(parameters), key=self._key, region=self._region)
        if answer is None:
            raise Lost("the response was lost")
        status, body = answer
        if status != 200:
            raise error_of(status, body)
        return load(operation, body)
