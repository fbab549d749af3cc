"""The random numbers of a client whose test cluster has a seed."""

import os
import random  # noqa: TID251 - the client has no World
from typing import Protocol, cast, runtime_checkable

from trinamo.client.environment import SystemEnvironment


@runtime_checkable
class SeedsPauses(Protocol):
    """A target of `connect` that can decide how long its clients pause before a retry."""

    def seed_for_client(self) -> str | None:
        """Return a different seed for each new client, or None if the pauses are to be random."""


class _SeededPauses:
    """Tokens do not follow the seed. A data directory remembers them, and would skip the transactions of a second run."""

    def __init__(self, seed: str) -> None:
        self.random = random.Random(seed).random

    def randbytes(self, n: int, /) -> bytes:
        return os.urandom(n)


def environment_for(target: object) -> SystemEnvironment:
    environment = SystemEnvironment()
    # The class decides, because a mock has every attribute.
    if issubclass(type(target), SeedsPauses) and (seed := cast(SeedsPauses, target).seed_for_client()):
        environment.rng = _SeededPauses(seed)
    return environment
