"""Lets `trinamo.testing` decide where each request goes, whenever its client was opened. Outside tests it changes nothing."""

from collections.abc import Coroutine, Mapping
from typing import TYPE_CHECKING, Any

import attrs

from trinamo.client.environment import Environment
from trinamo.client.in_process import InProcess, InProcessTransport
from trinamo.client.network.interception import interception
from trinamo.client.network.transport import Transport
from trinamo.model.requests.signing import Credentials

if TYPE_CHECKING:
    from trinamo.client.aws.http import CredentialSource
    from trinamo.client.network.http_client import HttpClient


@attrs.define(repr=False, kw_only=True)
class RoutedTransport:
    """`own` reaches `target`. The other fields are the client's arguments, which also apply to a redirected request."""

    own: Transport
    target: str
    environment: Environment
    credentials: "Credentials | CredentialSource | None"
    region: str | None
    timeout_s: float | None = None
    pool_size: int | None = None
    connections: "HttpClient | None" = None
    """A client of a TCP port gets them with its first redirected request."""

    def __repr__(self) -> str:
        return repr(self.own)

    async def aclose(self) -> None:
        if self.connections is not None:
            await self.connections.aclose()

    def endpoint_of(self, operation: str) -> str:
        """Return the URL that `own` uses for an operation, without a final slash."""
        find = getattr(self.own, "endpoint_of", None)  # only HTTP has several endpoints
        return str(find(operation)) if find else self.target.rstrip("/")

    def call(self, operation: str, parameters: Mapping[str, Any]) -> Coroutine[Any, Any, dict[str, Any]]:
        # Returning the inner coroutine saves each request a frame.
        if interception.find_target:
            address = self.endpoint_of(operation).split("/")[2]
            if (simulated := interception.find_target([address])) is not None:
                return self._in_simulation(simulated).call(operation, parameters)
        if interception.route:
            return interception.route(self, operation, parameters)
        return self.own.call(operation, parameters)

    def redirected(self, url: str, credentials: Credentials) -> Transport:
        """Return a transport to another HTTP endpoint, or with other credentials."""
        from trinamo.client.aws.credentials import FixedCredentials
        from trinamo.client.aws.destination import at_url
        from trinamo.client.aws.http import HttpTransport
        from trinamo.client.network.http_client import ANSWER_S_MAX, CONNECTIONS_MAX, HttpClient

        if self.connections is None:
            self.connections = HttpClient(self.environment, connections_max=self.pool_size or CONNECTIONS_MAX)
        destination = at_url(url, self.region, None, self.environment)
        source, timeout_s = FixedCredentials(credentials), self.timeout_s or ANSWER_S_MAX
        return HttpTransport(self.environment, self.connections, destination, source, timeout_s)

    def _in_simulation(self, cluster: InProcess) -> Transport:
        """Return the transport for a client that has connected before the simulation began, as in a fixture."""
        from trinamo.client.network.frames import ANSWER_S_MAX
        from trinamo.client.network.limits import TimedTransport

        direct = InProcessTransport(cluster, "", self.region or "")
        return TimedTransport(direct, self.timeout_s or ANSWER_S_MAX)
