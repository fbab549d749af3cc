"""What the load generator counts, with servers that misbehave on purpose."""

import itertools
import socket
import time
from contextlib import closing

import pytest

from bench.scripted_server import GOOD, send, server
from trinamo.selfcheck.bench.harness import payload
from trinamo.selfcheck.bench.harness.generator import Answerless, Connections, Load, generate, percentile_ms


def fill(port: int, operation: str = "put", connections: int = 3) -> Load:
    return Load("127.0.0.1", port, operation, connections)


def test_without_seconds_every_request_is_sent_once() -> None:
    with server(send(GOOD)) as port:
        sample = generate(fill(port))
    assert (sample.requests, sample.errors) == (payload.KEYS, 0)
    assert 0 < sample.p50_ms <= sample.p99_ms


@pytest.mark.slow
@pytest.mark.parametrize(
    "pieces",
    [
        [b"HTTP/1.1 200 OK\r\ncontent-length: 2\r\n\r\n{}"],
        [b"HTTP/1.1 200 OK\r\nCONTENT-LENGTH: 2\r\n\r\n{}"],
        [b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n2\r\n{}\r\n0\r\n\r\n"],
        [GOOD[:20], GOOD[20:-1], GOOD[-1:]],
    ],
    ids=["lower case", "upper case", "chunked", "in pieces"],
)
def test_answers_of_every_form_are_counted_once(pieces: list[bytes]) -> None:
    with server(send(*pieces)) as port:
        sample = generate(fill(port))
    assert (sample.requests, sample.errors) == (payload.KEYS, 0)


@pytest.mark.slow
def test_other_answers_than_200_are_errors_and_the_first_is_quoted() -> None:
    with server(send(b"HTTP/1.1 400 Bad Request\r\nContent-Length: 6\r\n\r\n{no 1}")) as port:
        sample = generate(fill(port))
    assert (sample.requests, sample.errors) == (0, payload.KEYS)
    assert "400" in sample.first_error
    assert "{no 1}" in sample.first_error


@pytest.mark.slow
@pytest.mark.parametrize("operation", ["get", "query"])
def test_a_read_without_an_item_is_an_error(operation: str) -> None:
    with server(send(GOOD)) as port:
        sample = generate(fill(port, operation))
    assert (sample.requests, sample.errors) == (0, payload.KEYS)


@pytest.mark.slow
def test_a_server_that_closes_all_connections_ends_the_measurement() -> None:
    with (
        server(lambda connection: connection.shutdown(socket.SHUT_RDWR)) as port,
        pytest.raises(Answerless, match="closing"),
    ):
        generate(fill(port))


@pytest.mark.slow
def test_a_lost_connection_is_counted_and_replaced() -> None:
    lost = iter([True])

    def reply(connection: socket.socket) -> None:
        if next(lost, False):
            connection.shutdown(socket.SHUT_RDWR)
        else:
            connection.sendall(GOOD)

    with server(reply) as port:
        sample = generate(fill(port, connections=1))
    assert (sample.requests, sample.errors) == (payload.KEYS - 1, 1)


@pytest.mark.slow
def test_a_connection_that_the_server_closes_after_its_answer_is_replaced() -> None:
    def reply(connection: socket.socket) -> None:
        connection.sendall(GOOD.replace(b"\r\n\r\n", b"\r\nConnection: close\r\n\r\n"))
        connection.shutdown(socket.SHUT_RDWR)

    with server(reply) as port:
        sample = generate(fill(port))
    assert (sample.requests, sample.errors) == (payload.KEYS, 0)


@pytest.mark.slow
def test_an_answer_without_a_length_ends_the_measurement() -> None:
    with (
        server(send(b"HTTP/1.1 200 OK\r\n\r\n{}")) as port,
        pytest.raises(Answerless, match="Content-Length"),
    ):
        generate(fill(port))


def test_an_incomplete_answer_has_no_size_yet() -> None:
    connections = Connections(("127.0.0.1", 1), iter([]), 0)
    try:
        sizes = [connections.body_size(GOOD[:length]) for length in range(1, len(GOOD) + 1)]
    finally:
        connections.close()
    assert sizes == [-1] * (len(GOOD) - 1) + [2]


def test_percentiles_are_of_the_ordered_latencies() -> None:
    latencies = [number / 1000 for number in range(1, 101)]
    assert percentile_ms(latencies, 0.50) == pytest.approx(51)
    assert percentile_ms(latencies, 0.99) == pytest.approx(100)
    assert percentile_ms([0.002], 0.99) == pytest.approx(2)
    assert percentile_ms([], 0.5) == 0


def test_an_open_loop_counts_latencies_from_the_time_when_requests_were_due() -> None:
    with (
        server(send(GOOD)) as port,
        closing(Connections(("127.0.0.1", port), itertools.repeat(b"x"), 0)) as connections,
    ):
        connections.open(1)
        now = time.perf_counter()
        assert connections.run_open_loop(iter([now - 3000, now - 2000, now + 0.001]), now + 60) == []
    assert [round(latency, -3) for latency in connections.latencies] == [3000, 2000, 0]


def test_an_open_loop_counts_requests_that_were_not_answered_or_not_even_sent() -> None:
    with (
        server(send()) as port,
        closing(Connections(("127.0.0.1", port), itertools.repeat(b"x"), 0)) as connections,
    ):
        connections.open(1)
        end = time.perf_counter() + 0.01
        assert connections.run_open_loop(iter([end - 3, end - 2, end - 1]), end) == pytest.approx([3, 2, 1])
