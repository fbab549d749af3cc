"""Claims about the options of `trinamo node` that no node can start with."""

import socket

import pytest
import trio
import trustme

from trinamo.base import NodeId
from trinamo.server.config import Config
from trinamo.server.launch.node_server import NodeOptions, serve_node
from trinamo.server.launch.serve import StartFailed
from trinamo.world import Tls, parse_address
from world.networks import certified, own_host

SECONDS_MAX = 30.0
ELSEWHERE = "192.0.2.1:7000"  # reserved for documentation (RFC 5737)


def options(listen: str, join: str | None = None, tls: Tls | None = None, name: str = "n2") -> NodeOptions:
    return NodeOptions(
        config=Config(),
        node=NodeId(name),
        listen=parse_address(listen),
        http=("127.0.0.1", 0),
        join=None if join is None else parse_address(join),
        tls=tls,
        control_token=None,
    )


@pytest.mark.parametrize(("listen", "join"), [("0.0.0.0:0", None), ("127.0.0.1:0", ELSEWHERE)])
async def test_nodes_on_other_machines_need_tls(listen: str, join: str | None) -> None:
    with pytest.raises(StartFailed, match="nodes on other machines need --tls-cert"):
        await serve_node(options(listen, join), print)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("listen", "join", "error"),
    [
        ("0.0.0.0:0", None, r"--listen 0\.0\.0\.0:0: the other nodes need an address"),
        ("0:0", None, "--listen 0:0: the other nodes need an address"),
        ("127.1:0", None, r"this name is a loopback address here \(127\.0\.0\.1:"),
        ("127.0.0.1:0", ELSEWHERE, "nodes on other machines cannot connect to a loopback address"),
    ],
)
async def test_an_address_to_which_no_other_node_can_connect_is_refused(
    listen: str, join: str | None, error: str
) -> None:
    with trio.fail_after(SECONDS_MAX), pytest.raises(StartFailed, match=error):
        await serve_node(options(listen, join, certified(trustme.CA())), print)


async def test_an_address_in_use_is_named() -> None:
    with (
        socket.create_server((own_host(), 7_100)),
        pytest.raises(StartFailed, match=r"port 7100 on 127\.\S* is taken"),
    ):
        await serve_node(options(f"{own_host()}:7100"), print)


def test_other_names_than_those_of_nodes_are_refused() -> None:
    for name in ("a", "n0", "n1/../n2", "N1", ""):
        with pytest.raises(ValueError, match="--id must be n1, n2"):
            options("127.0.0.1:0", name=name)
