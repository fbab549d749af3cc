"""Loads that `wrk` applies."""

import re

import pytest

from bench.scripted_server import GOOD, send, server
from trinamo.selfcheck.bench.harness import payload, wrk
from trinamo.selfcheck.bench.harness.generator import Load

pytestmark = pytest.mark.skipif(not wrk.is_installed(), reason="wrk is not installed")


@pytest.mark.slow
def test_every_transaction_has_a_token_of_its_own() -> None:
    received: list[bytes] = []
    with server(send(GOOD), received) as port:
        sample = wrk.generate(Load("127.0.0.1", port, "transact", 2, seconds=0.1))
    assert (sample.errors, sample.first_error) == (0, "")
    assert 0 < sample.p50_ms <= sample.p99_ms
    assert 0 < sample.generator_seconds < 2
    tokens = [re.findall(rb'"ClientRequestToken": "([0-9a-f-]{36})"', request) for request in received]
    assert sample.requests <= len({token for [token] in tokens}) == len(received)
    assert not any(payload.TOKEN.encode() in request for request in received)


def test_answers_with_an_error_status_are_errors() -> None:
    with server(send(b"HTTP/1.1 400 Bad Request\r\nContent-Length: 2\r\n\r\n{}")) as port:
        sample = wrk.generate(Load("127.0.0.1", port, "get", 1, seconds=0.1))
    assert sample.requests == 0
    assert sample.errors > 0
    assert "error status" in sample.first_error
