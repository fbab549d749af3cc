"""The stored description of a trigger of the command line. It tells a snapshot about a trigger that is not running.

    trigger: "declared" | shard: a digest of the stored name, which may be too long for a sort key | json (S)

The item is in the table of the checkpoints. It stays until `trinamo triggers forget`, or a reset.
"""

import hashlib
from typing import Final, NamedTuple, Self

import orjson

DECLARED: Final = "declared"


class Source(NamedTuple):
    """The table of a trigger. `account` and `region` are None if the trigger names none."""

    table: str
    account: str | None
    region: str | None


class Declaration(NamedTuple):
    name: str
    stored_name: str
    source: Source
    filters: list[str]
    starts_at_latest: bool

    @classmethod
    def from_json(cls, text: str) -> Self:
        name, stored_name, source, filters, starts_at_latest = orjson.loads(text)
        return cls(name, stored_name, Source(*source), filters, starts_at_latest)

    def as_json(self) -> str:
        return orjson.dumps(self, default=list).decode()

    def key(self) -> dict[str, dict[str, str]]:
        digest = hashlib.sha256(self.stored_name.encode()).hexdigest()
        return {"trigger": {"S": DECLARED}, "shard": {"S": digest}}
