"""Trinamo's container image for Testcontainers. It needs `trinamo[containers]`."""

import json
import secrets
import urllib.request
from typing import Any, Final

from testcontainers.core.container import DockerContainer
from testcontainers.core.wait_strategies import HttpWaitStrategy

_PORT: Final = 8000  # of the Dockerfile
_CONTROL_WAIT_S: Final = 60


class TrinamoContainer(DockerContainer):  # type: ignore[misc]  # the library is not installed for mypy
    """A container that runs `trinamo dev` with these `flags`. `start`, or `with`, returns when the server is ready.

    `image` is the tag that the Dockerfile was built with. The other arguments are those of `DockerContainer`.
    """

    def __init__(self, *flags: str, image: str = "trinamo", **arguments: Any) -> None:
        super().__init__(image, **arguments)
        self.token = secrets.token_hex(16)
        """The token of the control API, which the server demands of other machines."""
        self.with_command(list(flags))
        self.with_env("TRINAMO_CONTROL_TOKEN", self.token)
        self.with_exposed_ports(_PORT)
        self.waiting_for(HttpWaitStrategy(_PORT, "/_trinamo/health"))

    @property
    def url(self) -> str:
        """The endpoint of the running server."""
        return f"http://{self.get_container_host_ip()}:{self.get_exposed_port(_PORT)}"

    def control(self, route: str, **members: Any) -> dict[str, Any]:
        """Send a POST to the control API: `control("reset")`, `control("clock", advance="1h")`. Raises `HTTPError`."""
        headers = {"Authorization": f"Bearer {self.token}", "Content-Type": "application/json"}
        request = urllib.request.Request(
            f"{self.url}/_trinamo/{route}", json.dumps(members).encode(), headers
        )
        direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))  # no proxy gets the token
        with direct.open(request, timeout=_CONTROL_WAIT_S) as response:
            answer: dict[str, Any] = json.load(response)
        return answer
