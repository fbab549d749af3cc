"""Where an HTTP request goes: the host and port of its URL, and how they are reached."""

from urllib.parse import urlsplit

import attrs


@attrs.frozen
class Origin:
    """The host and port of a URL, and whether they speak TLS.

    `ca_bundle` is a file or folder with the certificates to trust instead of the system's.
    """

    host: str
    port: int
    tls: bool
    proxy: "Proxy | None" = None
    ca_bundle: str | None = None

    @classmethod
    def of(cls, url: str) -> Origin:
        """Return the origin of a URL. Raises `ValueError`."""
        parts = urlsplit(url)
        if parts.scheme not in ("http", "https") or not parts.hostname:
            raise ValueError(f"{url!r} is not an HTTP URL")
        if parts.username is not None:
            raise ValueError(f"the URL of {parts.hostname} has a user name, which is not supported")
        tls = parts.scheme == "https"
        return cls(parts.hostname, parts.port or (443 if tls else 80), tls)

    @property
    def address(self) -> str:
        """The host and the port."""
        return f"[{self.host}]:{self.port}" if ":" in self.host else f"{self.host}:{self.port}"

    def __str__(self) -> str:
        """Return the value of the `Host` header."""
        return self.address.removesuffix(":443" if self.tls else ":80")


@attrs.frozen
class Proxy:
    """An HTTP proxy, and the value of the header `Proxy-Authorization` if it needs one."""

    origin: Origin
    authorization: str | None = attrs.field(default=None, repr=False)

    @property
    def headers(self) -> dict[str, str]:
        """The headers of each request to it."""
        return {} if self.authorization is None else {"proxy-authorization": self.authorization}
