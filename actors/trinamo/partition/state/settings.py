"""The settings of a partition: its change feed, time to live, history and peers. They are replicated state, changed by log entries.

    SETTINGS  (no key)    CBOR of `Settings`

`trinamo.supervisor.feed.partition_settings` computes them from the catalog. They have the version of the table's record, and
never replace settings with a newer version. So they may arrive in any order and more than once.
"""

from collections.abc import Callable
from functools import cached_property
from typing import Final

import attrs
import cbor2

from trinamo.model.regions.regions import is_journal
from trinamo.wire import Message, from_wire, to_wire

NOT_NEEDED: Final = 1 << 63  # greater than every log index and every time
HISTORY_MARGIN_S: Final = 600  # so that a restore to the earliest time can still hold its versions
SPLIT: Final = "split/"  # and the id of the new partition, which grows
PEER: Final = "peer/"  # the names of the consumers that are other Regions begin so


@attrs.frozen
class FeedConsumer(Message):
    """A consumer of the change feed, which reads from the cursor `name`.

    A `required` consumer gets every change: writes are refused while it lags too much. Others may miss changes if these
    are too old or too many. A consumer that has `ended` can read existing records, but no new ones are written for it.
    If it is also `required`, the partition rejects new writes instead: it is the peer of a replica that is being deleted.
    """

    WIRE = "partition.feed_consumer"
    name: str
    required: bool = False
    ended: bool = False


@attrs.frozen
class Peer(Message):
    """Another member of a global table. `is_filled` is true while it is new, and gets all items from this one."""

    WIRE = "partition.peer"
    member: str
    is_filled: bool = False


@attrs.frozen
class Replication(Message):
    """The place of a table among the members of a global table (docs/design/regions.md).

    A member is named by its Region and a number, `eu-west-1/7`, so one that is added again is another. `generation` grows
    when a peer leaves. All members have all writes up to `stable_us`, and none makes another one with such a time.
    """

    WIRE = "partition.replication"
    member: str
    peers: tuple[Peer, ...] = ()
    generation: int = 0
    stable_us: int = 0

    @cached_property  # read for every write of every replica
    def origin(self) -> bytes:
        """The member as stamps name it."""
        return self.member.encode() + b"\x00"

    @cached_property
    def journal(self) -> str:
        """The Region of the journal if the table is strong, else "". The journal is this member or a peer."""
        members = (self.member, *(peer.member for peer in self.peers))
        return next((region_of(member) for member in members if is_journal(member)), "")

    @property
    def is_open_journal(self) -> bool:
        """Whether this is a journal that takes writes. One with a single replica is ending."""
        return is_journal(self.member) and len(self.peers) > 1

    def accepts(self, sender: str) -> bool:
        """Whether a member may send writes. The table itself does when a snapshot is restored."""
        return sender == self.member or any(peer.member == sender for peer in self.peers)

    def synced_name(self, peer: str, *, unless_held: bool = False) -> str:
        """Return the name under which a peer's progress counts only after the resync of this generation (`WaitForIndex`).

        With `unless_held`, the peer does not need the writes that a fault holds back.
        """
        return f"{peer_consumer(peer)}@{self.generation}{'?' * unless_held}"


def region_of(member: str) -> str:
    """Return the Region of a member of a global table."""
    return member.partition("/")[0]


def peer_consumer(member: str) -> str:
    """Return the name of another member as a consumer of the feed."""
    return PEER + member


@attrs.frozen
class Settings(Message):
    """The consumers and streams of a partition's change feed, and the attribute by which its items expire.

    `stream` is the label of the stream that receives new changes, `streams` are the labels of all streams that can be
    read. `version` is that of the table's record in the catalog.
    """

    WIRE = "partition.settings"
    consumers: tuple[FeedConsumer, ...] = ()
    expiry: str | None = None
    stream: str | None = None
    streams: tuple[str, ...] = ()
    version: int = 0
    parent_shard: str | None = None
    """The parent of the first shard of `stream`, if this partition was split off another one."""
    history_s: int = 0
    """How long replaced items are kept for point-in-time recovery."""
    held_after_us: int | None = None
    """The changes after this time are kept as well, for a copy or an export in progress."""
    replication: Replication | None = None
    """Present while writes are stamped, because the table is global."""

    @cached_property  # read for every write of every replica
    def history(self) -> bool:
        """Whether replaced items are kept."""
        return self.history_s > 0 or self.held_after_us is not None

    def history_kept_after(self, now_us: int) -> int:
        """Return the time up to which versions may be removed."""
        limits = [now_us - (self.history_s + HISTORY_MARGIN_S) * 1_000_000] if self.history_s else []
        return min(
            limits if self.held_after_us is None else [*limits, self.held_after_us], default=NOT_NEEDED
        )

    @cached_property  # read for every write of every replica
    def feed(self) -> bool:
        """Whether changes are recorded in the feed."""
        return any(consumer.required or not consumer.ended for consumer in self.consumers)

    @cached_property
    def required(self) -> list[str]:
        """The names of the consumers that must get every change."""
        return [consumer.name for consumer in self.consumers if consumer.required]

    @cached_property
    def throttling(self) -> list[str]:
        """Those of them that slow writes down when they lag. Another Region is detached instead."""
        return [name for name in self.required if not name.startswith(PEER)]

    @cached_property  # read for every read
    def may_lack_writes(self) -> bool:
        """Whether another table may have newer items: this is a replica of a strong table, or a closed journal."""
        return (
            self.replication is not None
            and bool(self.replication.journal)
            and not self.replication.is_open_journal
        )

    @cached_property  # read for every batch of writes
    def is_closed(self) -> bool:
        """Whether this is a deleted replica of a global table. It rejects writes, because no other Region would get them."""
        has_left = self.replication is not None and not self.replication.peers
        return has_left or any(consumer.required and consumer.ended for consumer in self.consumers)

    @cached_property  # read for every batch of writes
    def is_splitting(self) -> bool:
        """Whether a new partition copies items from this one."""
        return any(name.startswith(SPLIT) for name in self.required)

    def has_consumer(self, name: str) -> bool:
        """Whether the feed has this consumer."""
        return any(consumer.name == name for consumer in self.consumers)


def first_needed_entry(settings: Settings, position: Callable[[str], int]) -> int:
    """Return the oldest entry whose records some consumer still needs. `position` returns the position of a cursor."""
    return min((position(consumer.name) + 1 for consumer in settings.consumers), default=NOT_NEEDED)


def decode_settings(encoded: bytes | None) -> Settings:
    """Return the decoded settings, or the defaults for None."""
    if not encoded:
        return Settings()
    settings = from_wire(cbor2.loads(encoded))
    assert isinstance(settings, Settings)
    return settings


def encode_settings(settings: Settings) -> bytes:
    """Return the settings as bytes, for messages and for the store."""
    encoded: bytes = cbor2.dumps(to_wire(settings))
    return encoded
