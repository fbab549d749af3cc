"""`Backoff` yields at a table's limit, and keeps going under throttling that its rate does not cause."""

import random

import pytest
import trio

from trinamo.client import SystemEnvironment, Throttled
from trinamo.client.calls.pace import Backoff

LATENCY_S = 0.02


class Limit:
    """A token bucket with the capacity of one second."""

    def __init__(self, rate):
        self.rate, self.tokens, self.at = rate, rate, trio.current_time()

    def __call__(self):
        now = trio.current_time()
        self.tokens, self.at = min(self.rate, self.tokens + (now - self.at) * self.rate), now
        if self.tokens < 1:
            return False
        self.tokens -= 1
        return True


async def send_all(count, admits):
    """Return the seconds, and the share of the requests that were throttled."""
    backoff, work, sent = Backoff(SystemEnvironment(), lambda: None), iter(range(count)), 0

    async def request():
        nonlocal sent
        sent += 1
        is_admitted = admits()
        await trio.sleep(LATENCY_S)
        if not is_admitted:
            raise Throttled("ThrottlingException", "slow down", 400, {})

    async def lane():
        for _ in work:
            await backoff.send(request)

    begun = trio.current_time()
    async with trio.open_nursery() as lanes:
        for _ in range(32):
            lanes.start_soon(lane)
    return trio.current_time() - begun, 1 - count / sent


@pytest.mark.parametrize("probability", [0.1, 0.3, 0.5])
async def test_random_throttling_makes_it_only_a_few_times_slower(autojump_clock, probability):
    rng, count = random.Random(1), 2000
    seconds, _ = await send_all(count, lambda: rng.random() >= probability)
    assert seconds < 8 * count / 32 * LATENCY_S


@pytest.mark.parametrize("rate", [5, 25, 200])
async def test_at_a_limit_few_requests_are_throttled(autojump_clock, rate):
    count = 1500
    seconds, throttled = await send_all(count, Limit(rate))
    assert throttled < 0.25
    assert seconds < 1.5 * count / rate
