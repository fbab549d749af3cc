"""The TCP network: corrupt streams, interrupted senders, strangers and certificates."""

import socket
import sys
from collections.abc import Awaitable, Callable
from pathlib import Path

import pytest
import trio
import trustme
from trio.testing import wait_all_tasks_blocked

from trinamo.base import LinkDown, NodeId, WireError
from trinamo.wire import FRAME_SIZE_MAX, encode_frame
from trinamo.world import (
    Address,
    Channel,
    TcpNetwork,
    TcpPort,
    Tls,
    format_address,
    parse_address,
    read_tls,
    tcp,
)
from trinamo.world.handshake import prove_connecting
from trinamo.world.stream import TcpStream
from trinamo.world.tcp import HANDSHAKES_MAX
from world.networks import SECRET, certified

N1, N2 = NodeId("n1"), NodeId("n2")
LIMIT_S = 5.0
SILENCE_MAX_S = 30.0  # the kernel looks after 0.2, 0.6 and 1.4 s
GOOD = encode_frame(b"payload")


async def ignore(channel: Channel) -> None:
    await trio.sleep_forever()


async def refuse(channel: Channel) -> None:
    raise AssertionError("a stranger was served")


async def serve(
    nursery: trio.Nursery,
    accept: Callable[[Channel], Awaitable[None]] | None = None,
    *,
    secret: bytes = SECRET,
    tls: Tls | None = None,
) -> TcpPort:
    """Return a port on which n1 serves its channels with `accept`, if it is given."""
    port = TcpPort({}, secret, tls)
    port.addresses[N1] = ("127.0.0.1", await port.bind())
    nursery.start_soon(port.serve)
    if accept is not None:
        nursery.start_soon(TcpNetwork(N1, port).serve, accept)
        await wait_all_tasks_blocked()
    return port


async def connect(port: TcpPort) -> TcpStream:
    """Connect without a handshake."""
    connecting = trio.socket.socket()
    await connecting.connect(port.addresses[N1])
    return TcpStream(socket.socket(fileno=connecting.detach()))


async def outcome_of(nursery: trio.Nursery, stream: bytes) -> tuple[list[bytes], type[Exception]]:
    """Send `stream` and its end to a node; return the frames that it receives and the error after them."""
    port = await serve(nursery)
    frames: list[bytes] = []
    errors, error = trio.open_memory_channel[type[Exception]](1)

    async def receive_all(channel: Channel) -> None:
        try:
            while True:
                frames.append(await channel.receive())
        except (LinkDown, WireError) as ended:
            errors.send_nowait(type(ended))
        with pytest.raises(LinkDown):
            await channel.receive()

    nursery.start_soon(TcpNetwork(N1, port).serve, receive_all)
    await wait_all_tasks_blocked()
    with trio.fail_after(LIMIT_S):
        peer = await connect(port)
        await prove_connecting(peer, SECRET, N1)
        await peer.send_all(stream)
        await peer.send_eof()
        ended = await error.receive()
        peer.close()
        return frames, ended


async def test_a_received_frame_includes_its_header(nursery: trio.Nursery) -> None:
    assert await outcome_of(nursery, GOOD * 3) == ([GOOD] * 3, LinkDown)


async def test_a_wrong_checksum_ends_the_channel(nursery: trio.Nursery) -> None:
    assert await outcome_of(nursery, GOOD[:-1] + b"?") == ([], WireError)


async def test_a_length_above_the_limit_ends_the_channel_at_once(nursery: trio.Nursery) -> None:
    header = (FRAME_SIZE_MAX + 1).to_bytes(4, "big") + bytes(4)
    assert await outcome_of(nursery, header) == ([], WireError)


async def test_an_incomplete_frame_is_never_delivered(nursery: trio.Nursery) -> None:
    assert await outcome_of(nursery, GOOD + GOOD[:-1]) == ([GOOD], LinkDown)


@pytest.mark.slow
async def test_a_sender_cancelled_within_a_frame_ends_the_channel(nursery: trio.Nursery) -> None:
    port = await serve(nursery, ignore)
    channel = await TcpNetwork(N2, port).connect(N1)
    with trio.CancelScope() as scope:
        async with trio.open_nursery() as sending:
            sending.start_soon(channel.send, encode_frame(bytes(FRAME_SIZE_MAX)))
            await wait_all_tasks_blocked(0.01)
            scope.cancel()
    with pytest.raises(LinkDown):
        await channel.send(GOOD)


async def test_a_port_in_use_is_an_error(nursery: trio.Nursery) -> None:
    first = await serve(nursery)
    with pytest.raises(OSError, match="taken"):
        await TcpPort({}, SECRET).bind(*first.addresses[N1])


async def test_a_port_serves_several_nodes(nursery: trio.Nursery) -> None:
    port = await serve(nursery)
    port.addresses[N2] = port.addresses[N1]
    for node in (N1, N2):

        async def answer(channel: Channel, name: bytes = node.encode()) -> None:
            await channel.send(encode_frame(name))
            await ignore(channel)

        nursery.start_soon(TcpNetwork(node, port).serve, answer)
    await wait_all_tasks_blocked()
    with trio.fail_after(LIMIT_S):
        for node in (N1, N2):
            channel = await TcpNetwork(N2, port).connect(node)
            assert await channel.receive() == encode_frame(node.encode())
            await channel.aclose()


# Strangers


@pytest.mark.parametrize(
    "sent",
    [
        b"GET / HTTP/1.1\r\n\r\n" + bytes(100),
        GOOD * 10,
        b"trinamo2" + bytes(32) + b"\2n1" + bytes(32),
        b"trinamo2" + bytes(32) + b"\2n9" + bytes(32),
        b"",
    ],
    ids=["http", "frames", "wrong proof", "unknown node", "nothing"],
)
async def test_a_stranger_is_neither_served_nor_told_anything(nursery: trio.Nursery, sent: bytes) -> None:
    port = await serve(nursery, refuse)
    with trio.fail_after(LIMIT_S):
        peer = await connect(port)
        await peer.send_all(sent)
        if not sent:
            await peer.send_eof()
        received = b""
        try:
            while more := await peer.receive_some(65_536):
                received += more
        except trio.BrokenResourceError:
            pass
        assert len(received) in (0, 64)  # at most the nonce and the proof of the node
        peer.close()


async def test_a_node_does_not_trust_a_stranger_at_the_address_of_its_peer(
    nursery: trio.Nursery, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(tcp, "CONNECT_TIMEOUT_S", LIMIT_S)  # a busy machine may need long
    stranger = await serve(nursery, refuse, secret=b"another secret")
    with trio.fail_after(LIMIT_S), pytest.raises(LinkDown, match="does not know the secret"):
        await TcpNetwork(N2, TcpPort(stranger.addresses, SECRET)).connect(N1)


async def test_strangers_that_stay_silent_do_not_keep_out_nodes(nursery: trio.Nursery) -> None:
    port = await serve(nursery, ignore)
    silent = [await connect(port) for _ in range(2 * HANDSHAKES_MAX)]
    with trio.fail_after(LIMIT_S):
        channel = await TcpNetwork(N2, port).connect(N1)
        await channel.aclose()
        assert await silent[0].receive_some(1) == b""
    for stream in silent:
        stream.close()


# TLS


@pytest.mark.slow
async def test_a_certificate_of_another_authority_is_refused_by_both_ends(nursery: trio.Nursery) -> None:
    ours, theirs = trustme.CA(), trustme.CA()
    port = await serve(nursery, refuse, tls=certified(ours))
    for stranger in (certified(theirs), certified(theirs, trusted=ours), certified(ours, trusted=theirs)):
        with trio.fail_after(LIMIT_S), pytest.raises(LinkDown):
            await TcpNetwork(N2, TcpPort(port.addresses, SECRET, stranger)).connect(N1)


async def test_a_port_with_tls_and_one_without_do_not_connect(nursery: trio.Nursery) -> None:
    tls = certified(trustme.CA())
    for served, connecting in ((tls, None), (None, tls)):
        port = await serve(nursery, refuse, tls=served)
        with trio.fail_after(LIMIT_S), pytest.raises(LinkDown):
            await TcpNetwork(N2, TcpPort(port.addresses, SECRET, connecting)).connect(N1)


async def test_a_port_for_http_is_recognised(nursery: trio.Nursery, monkeypatch: pytest.MonkeyPatch) -> None:
    """Users confuse the two ports of a node."""
    monkeypatch.setattr(tcp, "CONNECT_TIMEOUT_S", LIMIT_S)  # a busy machine may need long

    async def answer(stream: trio.SocketStream) -> None:
        await stream.receive_some()
        await stream.send_all(b"HTTP/1.1 400 Bad Request\r\ncontent-length: 0\r\nconnection: close\r\n\r\n")

    listeners = await trio.open_tcp_listeners(0, host="127.0.0.1")
    nursery.start_soon(trio.serve_listeners, answer, listeners)
    addresses = {N1: ("127.0.0.1", listeners[0].socket.getsockname()[1])}
    for tls in (None, certified(trustme.CA())):
        with trio.fail_after(LIMIT_S), pytest.raises(LinkDown, match="an HTTP port"):
            await TcpNetwork(N2, TcpPort(addresses, SECRET, tls)).connect(N1)


@pytest.mark.slow
@pytest.mark.skipif(sys.platform != "linux", reason="other kernels have no such limit")
async def test_a_channel_ends_when_the_other_machine_takes_nothing_more(
    nursery: trio.Nursery, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Here it does not read. A machine that is cut off from the network does not acknowledge either."""
    monkeypatch.setattr(tcp, "UNACKNOWLEDGED_MAX_S", 0.1)
    port = await serve(nursery, ignore)
    channel = await TcpNetwork(N2, TcpPort(port.addresses, SECRET)).connect(N1)

    async def send_all() -> None:
        while True:
            await channel.send(encode_frame(bytes(1 << 20)))

    with trio.fail_after(SILENCE_MAX_S), pytest.raises(LinkDown):
        await send_all()


@pytest.mark.slow
async def test_on_one_machine_a_channel_waits_for_a_process_that_does_not_read(nursery, monkeypatch) -> None:
    monkeypatch.setattr(tcp, "UNACKNOWLEDGED_MAX_S", 0.1)
    port = await serve(nursery, ignore)
    channel = await TcpNetwork(N2, TcpPort(port.addresses, SECRET, one_machine=True)).connect(N1)
    with trio.move_on_after(1.5):  # the length of the stall; `LinkDown` would fail the test
        while True:
            await channel.send(encode_frame(bytes(1 << 20)))


def test_a_file_that_is_no_certificate_is_named(tmp_path: Path) -> None:
    file = tmp_path / "cert.pem"
    file.write_text("not a certificate")
    with pytest.raises(ValueError, match=str(file)):
        read_tls(file, file, file)
    with pytest.raises(ValueError, match=r"missing\.pem: No such file"):
        read_tls(file, file, tmp_path / "missing.pem")


def test_a_certificate_that_other_nodes_would_refuse_is_an_error(tmp_path: Path) -> None:
    ours, theirs = trustme.CA(), trustme.CA()
    issued, other = ours.issue_cert("node.example"), ours.issue_cert("node.example")
    files = {
        "cert": issued.cert_chain_pems[0],
        "key": issued.private_key_pem,
        "other_key": other.private_key_pem,
        "ours": ours.cert_pem,
        "theirs": theirs.cert_pem,
    }
    for name, blob in files.items():
        blob.write_to_path(tmp_path / name)
    read_tls(tmp_path / "cert", tmp_path / "key", tmp_path / "ours")
    with pytest.raises(ValueError, match=r"cert: nodes that trust \S*theirs reject this certificate: "):
        read_tls(tmp_path / "cert", tmp_path / "key", tmp_path / "theirs")
    with pytest.raises(ValueError, match="cert: the key of --tls-key belongs to another certificate"):
        read_tls(tmp_path / "cert", tmp_path / "other_key", tmp_path / "ours")


@pytest.mark.parametrize(
    ("text", "address"),
    [("10.0.0.4:7000", ("10.0.0.4", 7000)), ("db1:1", ("db1", 1)), ("[::1]:7000", ("::1", 7000))],
)
def test_an_address_is_read_as_it_is_written(text: str, address: Address) -> None:
    assert parse_address(text) == address
    assert format_address(address) == text


@pytest.mark.parametrize(
    "text", ["", "7000", ":7000", "db1", "db1:", "db1:x", "db1:65536", "::1:7000", "[db1]:1"]
)
def test_a_text_that_is_no_address_is_refused(text: str) -> None:
    with pytest.raises(ValueError, match="is not an address like"):
        parse_address(text)


async def test_a_channel_shows_the_arrival_of_an_incomplete_frame(nursery: trio.Nursery) -> None:
    accepted: list[Channel] = []

    async def receive(channel: Channel) -> None:
        accepted.append(channel)
        await channel.receive()

    peer = await connect(await serve(nursery, receive))
    await prove_connecting(peer, SECRET, N1)
    await peer.send_all(GOOD[:-1])
    with trio.fail_after(LIMIT_S):
        while [each.partial_size() for each in accepted] != [len(GOOD) - 1]:
            await wait_all_tasks_blocked()
    peer.close()
