"""Decides where the DynamoDB requests of botocore and aiobotocore go, whenever their client was made.

| the client is aimed at                     | while the cluster is in use | otherwise                               |
|--------------------------------------------|-----------------------------|-----------------------------------------|
| a server that the test has started itself  | that server                 | that server                             |
| another endpoint that the project chose    | the cluster                 | that endpoint                           |
| the cluster                                | the cluster                 | the project's endpoint, moto, or nowhere |
| AWS, because nobody chose an endpoint      | the cluster                 | with the guard: moto, or nowhere        |

A variable or a profile that names DynamoDB on AWS is no choice of the project: it may be left in a developer's shell.
With `--trinamo` the first column always holds. Outside tests that use Trinamo themselves, clients keep their own endpoints then.
"""

import functools
import os
import re
import sys
from collections.abc import Callable, Collection, Mapping
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final
from urllib.parse import urlsplit

from trinamo.testing.routing import environment

if TYPE_CHECKING:
    from trinamo.testing.threaded import ThreadCluster

_THIS_MACHINE: Final = ("127.0.0.1", "::1", "localhost", "0.0.0.0")
_EPHEMERAL_PORT_MIN: Final = 32_768  # Linux's default; other systems begin higher
_FIXED_PORT_MAX: Final = 9_999  # also where the system chooses lower ones: 8000 and 4566 are fixed ports
_ABOUT_DYNAMODB: Final = re.compile(
    rb'"ServiceNamespace": ?"dynamodb"|:scalable-target/0d26'
)  # our ARNs begin so


class SdkRouter:
    """Routes requests to the cluster at `url`. `cluster` returns it, started."""

    def __init__(self, url: str, cluster: Callable[[], "ThreadCluster | None"], *, in_process: bool) -> None:
        self.url = url
        self.users = 0
        self.guards = False
        self.takes_others = not in_process
        """Whether the cluster also answers what the guard would refuse."""
        self.yields_to_moto = False
        """Whether moto gets the clients that are made under its mock, unless the cluster has a further user."""
        self.takes_all: Callable[[str], None] | None = None
        """With `--trinamo`: is called with the client's endpoint before each request that is routed."""
        self.correct_table: Callable[[Mapping[str, Any]], Mapping[str, Any]] | None = None
        """Returns the parameters to send in place of those of a CreateTable call."""
        self.replaced_ports: set[int] = set()
        """Those of moto's servers in this process, and of a copied server, whose DynamoDB the cluster replaces."""
        self.kept: Collection[str] = ()
        """The endpoints whose requests are never routed."""
        self.account: str | None = None
        """The access key with which routed requests are signed, in place of their own, unless that is an issued key."""
        self.secret = environment.KEY
        self._cluster = cluster
        self._in_process = in_process
        self._configured = {value.rstrip("/") for value in os.environ.values() if value.startswith("http")}

    @property
    def is_routing(self) -> bool:
        return self.users > 0 or self.takes_all is not None

    def takes(self, endpoint: str) -> bool:
        """Whether the requests for an endpoint go to the cluster now."""
        return self.is_routing and not self._is_kept(endpoint)

    def route(self, client: Any, request: dict[str, Any]) -> Any:
        """Change the URL of a request if necessary, and return the client that is to send it."""
        from trinamo.testing.routing import transports

        endpoint = client.meta.endpoint_url.rstrip("/")
        streams = client.meta.service_model.service_name != "dynamodb"
        if self.is_routing and not (self._leaves_to_moto() and not _has_chosen_endpoint(client)):
            return client if self._is_kept(endpoint) else self._to_cluster(client, request)
        if endpoint != self.url:
            if not self.guards or _has_chosen_endpoint(client):
                return client
        elif (chosen := self._hidden_endpoint(streams=streams)) is not None:
            request["url"] = f"{chosen.rstrip('/')}/"
            return client
        if (moto := active_moto()) is not None:
            if endpoint == self.url:
                request["url"] = (
                    f"https://{'streams.' * streams}dynamodb.{client.meta.region_name}.amazonaws.com/"
                )
            return transports.guarded(client, moto)
        if self.takes_others:
            return self._to_cluster(client, request)
        request["url"] = f"{self.url}/"
        return client if transports.is_replaced(client) else transports.guarded(client, None)

    def route_scaling(self, client: Any, request: dict[str, Any]) -> Any:
        """Do the same for Application Auto Scaling, which projects leave to moto, and also use for other services.

        The cluster gets only requests that are aimed at it, and those about DynamoDB that would go to AWS.
        """
        from trinamo.testing.routing import transports

        if not self.is_routing:
            return client
        goes_to_aws = not (_has_chosen_endpoint(client) or active_moto() or transports.is_replaced(client))
        is_ours = goes_to_aws and _ABOUT_DYNAMODB.search(request["body"])
        return (
            self._to_cluster(client, request)
            if is_ours or client.meta.endpoint_url.rstrip("/") == self.url
            else client
        )

    def _hidden_endpoint(self, *, streams: bool) -> str | None:
        """Return the endpoint that a client would have without our variables. A running server is the project's choice."""
        return self.chosen_endpoint(streams=streams) if self._in_process else None

    def chosen_endpoint(self, *, streams: bool) -> str | None:
        """Return the endpoint that the project's variables or profile name, if requests may go there."""
        chosen = environment.chosen_endpoint(self.url, streams=streams)
        return None if chosen is None or self._is_refused(chosen) else chosen

    def _is_refused(self, configured: str) -> bool:
        return self.guards and configured.rstrip("/") not in self.kept and environment.is_at_aws(configured)

    def _leaves_to_moto(self) -> bool:
        return self.yields_to_moto and self.users == 1 and not self.takes_all and active_moto() is not None

    def send_prepared(self, request: Any) -> Any:
        """Return the cluster's response to a request that a library has prepared and signed without `route`.

        Returns None if the request is aimed at the cluster already, or at an endpoint that is kept.
        """
        from trinamo.testing.routing import transports

        endpoint = request.url.rstrip("/")
        if endpoint == self.url or self._is_kept(endpoint):
            return None
        cluster = self._started(endpoint)
        request.url = f"{self.url}/"
        return transports.send_prepared(request, cluster)

    def _started(self, endpoint: str) -> "ThreadCluster | None":
        if self.takes_all is not None:
            self.takes_all(endpoint)
        return self._cluster()

    def _to_cluster(self, client: Any, request: dict[str, Any]) -> Any:
        from trinamo.testing.routing import transports

        cluster = self._started(client.meta.endpoint_url.rstrip("/"))
        request["url"] = f"{self.url}/"
        transports.supply_credentials(client, request["context"], self.account, self.secret)
        if client.meta.config.proxies and client.meta.endpoint_url == self.url:
            return client  # the test has put a proxy before the cluster
        if cluster is not None and not transports.is_async(client) and not transports.is_replaced(client):
            return transports.in_process(client, cluster)
        direct = transports.without_proxy(client) if self._in_process else client
        return transports.like_moto(direct) if active_moto() else direct

    def _is_kept(self, endpoint: str) -> bool:
        """Whether it is a server of the test: named in the code, on this machine, at a port that the system chose."""
        if endpoint == self.url:
            return False
        if endpoint in self.kept:
            return True
        parts = urlsplit(endpoint)
        return (
            parts.hostname in _THIS_MACHINE
            and (parts.port or 0) >= _first_ephemeral_port()
            and parts.port not in self.replaced_ports
            and endpoint not in self._configured
        )

    def configured_endpoint(self, found: str | None, *, streams: bool) -> str | None:
        """Return the endpoint for a new client that names none. botocore has `found` one in its configuration."""
        if self.users:
            return None if self._leaves_to_moto() else self.url
        if found is not None and self._is_refused(found):
            return self.url
        if found == self.url:
            found = self._hidden_endpoint(streams=streams) or (None if self.takes_all else found)
        if found is not None:
            self._configured.add(found.rstrip("/"))
        return found


def _has_chosen_endpoint(client: Any) -> bool:
    builtins = getattr(getattr(client, "_ruleset_resolver", None), "_builtins", None)
    if builtins is None:  # as in botocore before 1.29
        return not environment.is_at_aws(client.meta.endpoint_url)
    return builtins.get("SDK::Endpoint") is not None


def active_moto() -> Any:
    """Return moto's handler of requests, if one of its mocks is started."""
    handler = getattr(sys.modules.get("moto.core.models"), "botocore_stubber", None)
    return handler if getattr(handler, "enabled", False) else None


@functools.cache
def _first_ephemeral_port() -> int:
    try:
        first = int(Path("/proc/sys/net/ipv4/ip_local_port_range").read_text().split()[0])
    except (OSError, ValueError, IndexError):
        return _EPHEMERAL_PORT_MIN
    return max(first, _FIXED_PORT_MAX + 1)
