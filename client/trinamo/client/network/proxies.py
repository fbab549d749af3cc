"""Which proxy a request goes through: `HTTPS_PROXY`, `HTTP_PROXY` and `NO_PROXY`, in either letter case.

1. Requests to AWS use the proxy as botocore's do.
2. A cluster with a local name is reached directly: people who set a proxy for the internet rarely list their containers in
   `NO_PROXY`. That also holds if it replaces the endpoint of `aws://`, unless both it and the proxy are on loopback.
"""

import base64
import ipaddress
import os
from urllib.parse import unquote, urlsplit

from trinamo.client.network.origin import Origin, Proxy


def proxy_of(origin: Origin, *, aws: bool) -> Proxy | None:
    """Return the proxy for an origin, None to connect directly. `aws`: whether the target is AWS. Raises `ValueError`."""
    scheme = "https" if origin.tls else "http"
    if not any(name.lower() == f"{scheme}_proxy" for name in os.environ):
        return None
    host = origin.host.rstrip(".")
    if _is_local(host) and not (aws and _is_loopback(host)):
        return None
    import urllib.request  # takes as long as the rest of a command

    proxies = urllib.request.getproxies_environment()
    if scheme not in proxies or urllib.request.proxy_bypass(origin.address):
        return None
    proxy = _read(f"{scheme.upper()}_PROXY", proxies[scheme])
    return None if _is_loopback(host) and not _is_loopback(proxy.origin.host) else proxy


def _read(variable: str, url: str) -> Proxy:
    try:
        parts = urlsplit(url if "://" in url else f"http://{url}")
        origin = Origin.of(f"{parts.scheme}://{parts.netloc.rpartition('@')[2]}")
    except ValueError:  # the message must not show the password
        raise ValueError(f"{variable} is not the URL of an HTTP proxy, such as http://proxy:3128") from None
    if parts.username is None:
        return Proxy(origin)
    user = f"{unquote(parts.username)}:{unquote(parts.password or '')}"
    return Proxy(origin, f"Basic {base64.b64encode(user.encode()).decode()}")


def _is_loopback(host: str) -> bool:
    try:
        return ipaddress.ip_address(host).is_loopback
    except ValueError:
        return host == "localhost" or host.endswith(".localhost")


def _is_local(host: str) -> bool:
    try:
        return not ipaddress.ip_address(host).is_global
    except ValueError:
        return "." not in host or host.endswith((".localhost", ".internal", ".local"))
