"""Makes up trades. No user, ticker or price is real."""

import itertools
import random
from collections.abc import Iterator
from datetime import datetime, timedelta
from decimal import Decimal
from typing import Final

from trinamo.demo.tables import Trade

USERS: Final = tuple(f"user-{number:02}" for number in range(1, 41))
OPENING_CENTS: Final = {"ACME": 12_000, "GIZMO": 4_500, "KETTLE": 8_200, "ROCKET": 31_000, "WIDGET": 2_300}


def made_up_trades(start: datetime, interval: timedelta) -> Iterator[Trade]:
    """Yield the same endless series in each run. No two trades have the same time, so their keys differ."""
    rng = random.Random(0)
    cents = dict(OPENING_CENTS)
    for number in itertools.count():
        ticker = rng.choice(list(cents))
        cents[ticker] = max(1, cents[ticker] + rng.randint(-10, 10))
        yield Trade(
            user=rng.choice(USERS),
            time=(start + number * interval).isoformat(timespec="milliseconds"),
            ticker=ticker,
            shares=rng.randint(1, 100),
            price=Decimal(cents[ticker]) / 100,
        )
