"""TCP listeners: real sockets on loopback, and boto3 as a client."""

import errno
import random
import socket
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager
from typing import Any

import boto3
import botocore.exceptions
import orjson
import pytest
import trio
import trio.testing
from botocore.config import Config

from gateway.http.raw_client import Client, TrioClock
from trinamo.gateway.http import Admission, ApiRequest, HttpServer
from trinamo.model.requests import errors
from trinamo.model.requests.errors import ApiError
from trinamo.world.listener import TcpListener, open_listener
from trinamo.world.stream import TcpStream


async def keep(request: ApiRequest) -> bytes | ApiError:
    """A table with one item."""
    if request.operation != "GetItem":
        return b"{}"
    if request.parameters["TableName"] != "there":
        return errors.resource_not_found()
    return orjson.dumps({"Item": {**request.parameters["Key"], "region": {"S": request.region}}})


@asynccontextmanager
async def serving(listener: TcpListener) -> AsyncIterator[HttpServer]:
    clock = TrioClock()
    server = HttpServer(clock, random.Random(1), Admission(clock), keep)
    with trio.fail_after(30):
        async with trio.open_nursery() as nursery:
            nursery.start_soon(server.serve, listener)
            yield server
            server.stop()


async def connect(listener: TcpListener, host: str = "127.0.0.1") -> Client:
    return Client(await trio.open_tcp_stream(host, listener.port))


# boto3


def client(port: int) -> Any:
    return boto3.client(
        "dynamodb",
        endpoint_url=f"http://127.0.0.1:{port}",
        region_name="ap-northeast-1",
        aws_access_key_id="123456789012",
        aws_secret_access_key="anything",
        config=Config(retries={"total_max_attempts": 1}),
    )


async def with_boto3(use: Callable[[Any], None]) -> HttpServer:
    listener = await open_listener()
    async with serving(listener) as server:

        def run() -> None:
            database = client(listener.port)
            use(database)
            database.close()

        await trio.to_thread.run_sync(run)
    return server


async def test_boto3_reads_an_item() -> None:
    def use(database: Any) -> None:
        answer = database.get_item(TableName="there", Key={"id": {"B": b"\x00\xff"}})
        assert answer["Item"] == {"id": {"B": b"\x00\xff"}, "region": {"S": "ap-northeast-1"}}
        assert len(answer["ResponseMetadata"]["RequestId"]) == 52

    await with_boto3(use)


async def test_boto3_keeps_its_connection_through_errors() -> None:
    def use(database: Any) -> None:
        for _ in range(5):
            with pytest.raises(database.exceptions.ResourceNotFoundException) as caught:
                database.get_item(TableName="gone", Key={"id": {"S": "x"}})
            assert caught.value.response["Error"]["Message"] == "Requested resource not found"
            database.get_item(TableName="there", Key={"id": {"S": "x"}})

    server = await with_boto3(use)
    assert server.statistics().requests == 10


@pytest.mark.slow
async def test_boto3_sends_large_bodies_and_gets_an_error_for_a_larger_one() -> None:
    def use(database: Any) -> None:
        database.put_item(TableName="there", Item={"id": {"S": "x" * 15_000_000}})
        with pytest.raises(botocore.exceptions.ClientError) as caught:
            database.put_item(TableName="there", Item={"id": {"S": "x" * 17_000_000}})
        assert caught.value.response["ResponseMetadata"]["HTTPStatusCode"] == 413

    await with_boto3(use)


# Listeners


def has_ipv6() -> bool:
    try:
        with socket.create_server(("::1", 0), family=socket.AF_INET6):
            return True
    except OSError:
        return False


async def test_a_listener_has_the_same_port_on_both_loopback_addresses() -> None:
    listener = await open_listener()
    hosts = ["127.0.0.1", "::1"] if has_ipv6() else ["127.0.0.1"]
    assert not listener.exposed
    assert [address.rpartition(":")[2] for address in listener.addresses] == [str(listener.port)] * len(hosts)
    async with serving(listener):
        for host in hosts:
            client = await connect(listener, host)
            assert (await client.ask(b"GET / HTTP/1.1\r\n\r\n")).status == 200
            await client.stream.aclose()


async def test_a_port_in_use_is_an_error_in_one_line() -> None:
    listener = await open_listener()
    for hosts in (("127.0.0.1",), ("127.0.0.1", "::1")):
        with pytest.raises(OSError, match=r"taken") as caught:
            await open_listener(hosts, listener.port)
        assert caught.value.errno == errno.EADDRINUSE
        assert caught.value.strerror == f"port {listener.port} on 127.0.0.1 is taken"
    listener.close()


async def test_a_host_of_another_machine_is_an_error_in_one_line() -> None:
    with pytest.raises(OSError, match=r"cannot listen on port 0 of 192\.0\.2\.1: ") as caught:
        await open_listener(["192.0.2.1"])
    assert "\n" not in str(caught.value)


async def test_a_listener_needs_a_host() -> None:
    with pytest.raises(OSError, match="no host"):
        await open_listener([])


async def test_a_listener_on_all_addresses_is_exposed() -> None:
    listener = await open_listener(["0.0.0.0"])
    assert listener.exposed
    listener.close()


async def test_a_listener_is_closed_when_its_server_has_stopped() -> None:
    listener = await open_listener()
    port = listener.port
    async with serving(listener):
        pass
    with pytest.raises(OSError, match="all attempts to connect"):
        await trio.open_tcp_stream("127.0.0.1", port)


async def test_a_connection_in_time_wait_does_not_block_the_port() -> None:
    listener = await open_listener()
    port = listener.port
    async with serving(listener) as server:
        client = await connect(listener)
        await client.ask(b"GET / HTTP/1.1\r\nConnection: close\r\n\r\n")
        assert await client.is_closed()  # so the server's end is in TIME_WAIT
        await client.stream.aclose()
        assert server.statistics().requests == 1
    (await open_listener(["127.0.0.1"], port)).close()


# Streams


def pair() -> tuple[TcpStream, socket.socket]:
    with socket.create_server(("127.0.0.1", 0)) as listener:
        ours = socket.create_connection(listener.getsockname())
        theirs, _ = listener.accept()
    return TcpStream(theirs), ours


@pytest.mark.slow
async def test_a_stream_sends_more_than_the_kernels_buffer_holds() -> None:
    stream, peer = pair()
    data = random.Random(1).randbytes(20_000_000)
    received = bytearray()
    other = trio.SocketStream(trio.socket.from_stdlib_socket(peer))

    async def receive() -> None:
        async for part in other:
            received.extend(part)

    with trio.fail_after(30):
        async with trio.open_nursery() as nursery:
            nursery.start_soon(receive)
            await stream.send_all(data)
            await stream.send_eof()
    assert received == data
    await stream.aclose()
    await other.aclose()


async def test_bytes_and_the_end_that_arrive_before_the_first_read_are_received_in_parts() -> None:
    stream, peer = pair()
    peer.sendall(b"abcdef")
    peer.close()
    with trio.fail_after(5):
        assert [await stream.receive_some(4) for _ in range(4)] == [b"abcd", b"ef", b"", b""]
    await stream.aclose()


async def test_a_cancelled_receiver_loses_no_bytes() -> None:
    stream, peer = pair()
    with trio.move_on_after(0):
        await stream.receive_some(9)
    for part in (b"first", b"second"):
        peer.sendall(part)
        with trio.fail_after(5):
            assert await stream.receive_some(9) == part
    await stream.aclose()
    with pytest.raises(trio.ClosedResourceError):
        await stream.receive_some(9)
    peer.close()


async def test_a_stream_that_its_peer_reset_is_broken() -> None:
    stream, peer = pair()
    # `close` resets the connection.
    peer.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, b"\x01\x00\x00\x00\x00\x00\x00\x00")
    peer.close()
    with trio.fail_after(5):
        with pytest.raises(trio.BrokenResourceError):
            await stream.receive_some(1)
        with pytest.raises(trio.BrokenResourceError):
            await stream.send_all(b"x")
    await stream.aclose()
    await stream.aclose()


async def test_closing_a_stream_wakes_its_receiver() -> None:
    stream, peer = pair()

    async def receive() -> None:
        with pytest.raises(trio.ClosedResourceError):
            await stream.receive_some(1)

    with trio.fail_after(5):
        async with trio.open_nursery() as nursery:
            nursery.start_soon(receive)
            await trio.testing.wait_all_tasks_blocked()
            await stream.aclose()
    peer.close()
