"""Lets the data of the cluster live exactly as long as it would in moto.

1. When moto drops its tables, the cluster is emptied.
2. moto never had what a client sends to an endpoint of the project, such as DynamoDB Local. That data outlasts moto's resets,
   until a request for moto needs an empty cluster.
3. The outermost mock decides, as among moto's own. A block of Trinamo's fixtures or of `mock_dynamodb` ignores moto's resets.
   Inside a mock of moto that already has data, such a block continues with that data.
"""

from typing import Any
from urllib.parse import urlsplit

from trinamo.testing.routing import environment
from trinamo.testing.routing.router import active_moto
from trinamo.testing.shared.cluster import SharedCluster
from trinamo.testing.shared.options import Options


class MotoLifetime:
    """`options` are those of the cluster for tests that do not use Trinamo themselves."""

    def __init__(self, shared: SharedCluster, options: Options) -> None:
        self._shared = shared
        self._options = options
        self._fresh_blocks = shared.fresh_blocks  # it differs if a block has left its data since
        self._is_written = False  # by a request that moto would have answered
        self._is_written_elsewhere = False
        self._reset_is_due = False
        self._mock_has_data = False

    def holds_data(self) -> bool:
        """Whether a mock of moto is started, and the cluster has its data."""
        return self._mock_has_data and active_moto() is not None

    def start(self) -> None:
        if self._shared.cluster is None:
            self._renew()
        self._shared.call_on_start()

    def on_reset(self) -> None:
        self._mock_has_data = False
        if self._shared.in_block:
            return
        if self._is_written or self._fresh_blocks != self._shared.fresh_blocks:
            self._renew()
        self._reset_is_due = self._is_written_elsewhere
        self._shared.fresh_blocks += 1
        self._fresh_blocks = self._shared.fresh_blocks

    def on_server(self, port: int) -> None:
        self._shared.router.replaced_ports.add(port)

    def on_request(self, endpoint: str) -> None:
        """Prepare for a request whose client is aimed at `endpoint`."""
        shared = self._shared
        if shared.in_block:
            self._is_written = True
            return
        for_moto = (
            endpoint == shared.url
            or environment.is_at_aws(endpoint)
            or urlsplit(endpoint).port in shared.router.replaced_ports
        )
        if shared.cluster is None or (for_moto and self._reset_is_due):
            self._renew()
        self._is_written |= for_moto
        self._is_written_elsewhere |= not for_moto
        self._mock_has_data |= for_moto and active_moto() is not None and not shared.has_baseline

    def answer(self, request: Any) -> Any:
        return self._shared.router.send_prepared(request)

    def _renew(self) -> None:
        self._shared.renew(self._options)
        self._is_written = self._is_written_elsewhere = self._reset_is_due = False
        self._fresh_blocks = self._shared.fresh_blocks
