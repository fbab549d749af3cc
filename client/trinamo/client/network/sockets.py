"""Opens TCP connections. `anyio.connect_tcp` alone would resolve a name in the program's thread pool."""

import ipaddress
import socket  # noqa: TID251 - the client has no World
from collections.abc import Sequence
from contextlib import suppress
from typing import Any, Final

import anyio
from anyio.abc import SocketStream

from trinamo.client.network.threads import in_temporary_thread, in_thread, running_trio

_NEXT_ADDRESS_S: Final = 0.25  # Happy Eyeballs, RFC 8305


async def connect_tcp(host: str, port: int) -> SocketStream:
    """Return the first connection to one of the host's addresses, with TCP_NODELAY. Raises `OSError`."""
    addresses = await _addresses(host, port)
    if len(addresses) == 1:
        return await anyio.connect_tcp(addresses[0], port)
    streams: list[SocketStream] = []
    errors: list[OSError] = []

    async def attempt(address: str, failed: anyio.Event) -> None:
        try:
            streams.append(await anyio.connect_tcp(address, port))
            tasks.cancel_scope.cancel()
        except OSError as error:
            errors.append(error.__cause__ if isinstance(error.__cause__, OSError) else error)
            failed.set()

    try:
        async with anyio.create_task_group() as tasks:
            for address in addresses:
                tasks.start_soon(attempt, address, failed := anyio.Event())
                with anyio.move_on_after(_NEXT_ADDRESS_S):
                    await failed.wait()
        if not streams:
            raise OSError("All connection attempts failed") from ExceptionGroup(host, errors)
        return streams.pop(0)
    finally:
        for stream in streams:
            await anyio.aclose_forcefully(stream)


async def _addresses(host: str, port: int) -> Sequence[str]:
    """Return the addresses in anyio's order, which begins with one of IPv6 and one of IPv4."""
    with suppress(ValueError):
        return [str(ipaddress.ip_address(host))]
    if _has_custom_resolver():
        return [host]
    name = host.encode()
    if not host.isascii():
        import idna  # as in anyio, because Python's codec has the rules of 2003

        name = idna.encode(host, uts46=True)
    run = in_thread if running_trio() else in_temporary_thread
    found: list[Any] = await run(lambda: socket.getaddrinfo(name, port, 0, socket.SOCK_STREAM, 0, 0))
    v4 = [at[0] for family, *_, at in found if family == socket.AF_INET]
    v6 = [f"{at[0]}%{at[3]}" if at[3] else at[0] for *_, at in found if len(at) == 4]
    if not v4 + v6:
        raise OSError(f"{host} has no usable address")
    return v6[:1] + v4 + v6[1:]


def _has_custom_resolver() -> bool:
    """Whether the program or its event loop resolves names in its own way, as uvloop does."""
    if trio := running_trio():
        replace = trio.socket.set_custom_hostname_resolver  # Trio has no getter
        replace(resolver := replace(None))
        return resolver is not None or not _is_defined_in("trio", trio.socket.getaddrinfo)
    import asyncio

    return not _is_defined_in("asyncio", asyncio.get_running_loop().getaddrinfo)


def _is_defined_in(package: str, function: object) -> bool:
    names: dict[str, object] = getattr(function, "__globals__", {})  # a wrapper copies `__module__`
    return str(names.get("__name__")).startswith(f"{package}.")
