"""What a call must repeat if it uses the `ClientRequestToken` of an earlier transaction.

The ledger stores: hash of the actions (16 bytes) | metrics (0 or 1 byte) | capacity (0 or 1 byte, only after metrics)
"""

from typing import Final, NamedTuple

HASH_SIZE: Final = 16


class TokenContent(NamedTuple):
    """`metrics` and `capacity` are the first letters of the values of ReturnItemCollectionMetrics and ReturnConsumedCapacity."""

    actions_hash: bytes
    metrics: str = ""
    capacity: str = ""

    def encode(self) -> bytes:
        return self.actions_hash + (self.metrics + self.capacity).encode()

    def repeats(self, stored: bytes) -> bool:
        """Whether the actions agree, and the options that both calls have. Releases up to 0.11 stored no options."""
        earlier = TokenContent(stored[:HASH_SIZE], *stored[HASH_SIZE:].decode())
        options = (self.metrics, earlier.metrics), (self.capacity, earlier.capacity)
        options_agree = all(new == old for new, old in options if new and old)
        return self.actions_hash == earlier.actions_hash and options_agree


NO_CONTENT: Final = TokenContent(b"")
