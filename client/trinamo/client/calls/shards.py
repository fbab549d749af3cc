"""The shards of a stream, the position in each, and the checkpoint that stores them. Pure.

A shard has the changes of some keys for some time. When it ends, its children continue. Changes of one key are in order
if each shard is read to its end before its children. There is no order between different keys.

A checkpoint is base64 of the JSON `{"stream": ARN, "at": {shard: position}, "done": [shard, ...], "complete": true,
"iterators": {shard: iterator}, "empty_at": {shard: time}, "passed": {shard: digest}, "behind": [shard, ...]}`.
The last five members may be missing. A position is one of:

    a sequence number    after this change
    "@" and a number     at this change
    ""                   the beginning of the shard
    "oldest"             the oldest change that is left; the shard's beginning is deleted, and it was empty at `empty_at`
    "latest"             not yet known. Checkpoints of earlier releases contain it, and resume at the beginning.

DynamoDB has no sequence number for "now". So a shard that has yielded nothing also has its iterator in the checkpoint. The
iterator is exact for 15 minutes. After that the position is used, which is never later than the iterator. It may be
earlier for the shards in "behind", whose last change is not found yet.

Alternator gives one sequence number to several records of a batch. Between them, the position is at that number, and
"passed" has a digest of the records that were already read.

1. A shard is read when its parent is finished.
2. If the state is `complete`, every shard that it does not name is new, and is read from its beginning. Otherwise only
   the descendants of its shards are read.
"""

import base64
import binascii
from typing import Any, Final, Literal

import attrs
import orjson

Start = Literal["latest", "oldest"]

BEGINNING: Final = ""
LATEST: Final = "latest"
OLDEST: Final = "oldest"
AT: Final = "@"


@attrs.define
class Shards:
    """The shards of a stream and the position in each."""

    start: Start | None  # None after the first listing, and for a resumed stream
    at: dict[str, str] = attrs.field(factory=dict)  # the position in each unfinished shard
    done: set[str] = attrs.field(factory=set)
    complete: bool = False
    iterators: dict[str, str] = attrs.field(factory=dict)  # of the shards that have yielded nothing
    empty_at: dict[str, float] = attrs.field(factory=dict)  # of the shards at OLDEST; seconds since 1970
    passed: dict[str, str] = attrs.field(factory=dict)  # of the shards whose position is inside a batch
    behind: set[str] = attrs.field(factory=set)  # the shards whose position may be before their iterator
    parents: dict[str, str | None] = attrs.field(factory=dict)  # of all known shards
    listed: dict[str, dict[str, str]] = attrs.field(factory=dict)  # the SequenceNumberRange of each

    def learn(self, listed: list[dict[str, Any]]) -> None:
        """Replace the known shards by those that the service has listed."""
        self.parents = {shard["ShardId"]: shard.get("ParentShardId") for shard in listed}
        self.listed = {shard["ShardId"]: shard.get("SequenceNumberRange", {}) for shard in listed}
        if self.start == OLDEST:
            self.at = dict.fromkeys(self.listed, BEGINNING)
        elif self.start == LATEST:
            # Closed shards are remembered, because their children may be listed later.
            self.done = {shard for shard in self.listed if self.is_closed(shard)}
            for shard, parent in self.parents.items():
                if shard not in self.done:
                    has_open_parent = parent in self.listed and parent not in self.done
                    self.at[shard] = BEGINNING if has_open_parent else LATEST
        else:
            for shard in self.parents:  # parents may be listed after their children
                if shard not in self.at and shard not in self.done and self._follows(shard):
                    self.at[shard] = BEGINNING
        self.complete = self.complete or self.start is not None
        self.start = None
        self.done &= {*self.parents, *self.parents.values()}

    def _follows(self, shard: str) -> bool:
        """Return whether an unknown shard continues the known ones without a gap."""
        parent = self.parents.get(shard)
        while parent is not None:
            if parent in self.at or parent in self.done:
                return True
            if parent not in self.parents:
                return False
            parent = self.parents[parent]
        return self.complete

    def orphan(self) -> str | None:
        """Return a new shard that would never be read, because the shards that led to it have been deleted."""
        for shard in self.listed:
            is_new = self.complete or not self.is_closed(shard)
            if is_new and shard not in self.at and shard not in self.done:
                ancestor: str | None = shard
                while ancestor in self.parents:
                    ancestor = self.parents[ancestor]
                if ancestor is not None:
                    return shard
        return None

    def is_closed(self, shard: str) -> bool:
        return "EndingSequenceNumber" in self.listed[shard]

    def readable(self) -> list[str]:
        """Return the unfinished shards whose parents are finished."""
        return [shard for shard in self.at if self.parents.get(shard) not in self.at]

    def move(self, shard: str, position: str) -> None:
        """Set a position that has a sequence number."""
        self.at[shard] = position
        self.behind.discard(shard)
        self.iterators.pop(shard, None)
        self.empty_at.pop(shard, None)

    def finish(self, shard: str) -> None:
        """A shard was read to its end."""
        del self.at[shard]
        self.iterators.pop(shard, None)
        self.empty_at.pop(shard, None)
        self.passed.pop(shard, None)
        self.behind.discard(shard)
        self.done.add(shard)


def encode_checkpoint(arn: str, shards: Shards) -> str:
    """Return the checkpoint for the positions in a stream."""
    tree: dict[str, Any] = {"stream": arn, "at": shards.at, "done": sorted(shards.done)}
    optional = {
        "complete": shards.complete,
        "iterators": shards.iterators,
        "empty_at": shards.empty_at,
        "passed": shards.passed,
        "behind": sorted(shards.behind),
    }
    tree |= {name: value for name, value in optional.items() if value}
    return base64.urlsafe_b64encode(orjson.dumps(tree)).decode()


def decode_checkpoint(checkpoint: str) -> tuple[str, Shards]:
    """Return the ARN and shards of a checkpoint. Raises `ValueError`."""
    try:
        tree = orjson.loads(base64.b64decode(checkpoint, altchars=b"-_", validate=True))
        at = {shard: BEGINNING if each == LATEST else each for shard, each in _strings(tree["at"]).items()}
        return str(tree["stream"]), Shards(
            None,
            at,
            {str(shard) for shard in tree["done"]},
            tree.get("complete") is True,
            _strings(tree.get("iterators", {})),
            {shard: float(time) for shard, time in dict(tree.get("empty_at", {})).items()},
            _strings(tree.get("passed", {})),
            {str(shard) for shard in tree.get("behind", ())},
        )
    except binascii.Error, orjson.JSONDecodeError, KeyError, TypeError, ValueError:
        raise ValueError("that is not a stream checkpoint") from None


def _strings(tree: object) -> dict[str, str]:
    if not isinstance(tree, dict) or not all(isinstance(value, str) for value in tree.values()):
        raise TypeError
    return tree
