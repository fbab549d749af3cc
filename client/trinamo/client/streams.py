"""A table's stream: reads its changes in order, and can be resumed.

    async for change in table.stream(start="oldest"):
        ...
        save(stream.checkpoint)

A shard has the changes of some keys for some time. When it ends, its children continue. Changes of one key are in order
if each shard is read to its end before its children. There is no order between different keys.

A checkpoint is base64 of the JSON `{"stream": ARN, "at": {shard: position}, "done": [shard, ...]}`: the position in
each unfinished shard, and the finished shards. A position is the sequence number of the last change that was returned,
"" for the beginning of a shard, or "latest" if reading began at the newest change and none has come since. If reading began
at the oldest change, and the beginning of the shard was deleted already, it is "@" and the number of the first change that was
left, or "oldest" if none was.

1. The checkpoint is the position after the last change that was returned. No earlier change is returned again, and no
   later one is skipped. With the position "latest", a resumed stream begins at the newest change of that moment.
2. A shard is read when its parent is finished. In a resumed stream, descendants of the checkpoint's shards are read
   from their beginning, and other shards are not read.
3. If the service has deleted changes before they were read, that is an error and never a silent gap. So a shard is
   begun at its first sequence number: TRIM_HORIZON would skip what is deleted. The position "oldest" has no such
   number, so a gap before its first change goes unnoticed.
"""

import base64
import binascii
from collections.abc import AsyncIterator
from typing import Any, Final, Literal

import attrs
import orjson

from trinamo.client.calls.caller import Caller
from trinamo.client.errors import ExpiredIterator, TrimmedData
from trinamo.client.values import from_item

Kind = Literal["insert", "modify", "remove"]
Start = Literal["latest", "oldest"]

LIST_S: Final = 30.0  # how often to list the shards, even if none has ended
POLL_S: Final = 0.5  # AWS allows five GetRecords per second and shard, for all readers together
BEGINNING: Final = ""
LATEST: Final = "latest"
OLDEST: Final = "oldest"
AT: Final = "@"
_EXPIRER: Final = {"Type": "Service", "PrincipalId": "dynamodb.amazonaws.com"}
"""The identity in records of deletions by time to live."""


@attrs.frozen
class Change:
    """A change of one item. `old` and `new` are None if the stream's view type does not include them.

    `at` is the time in seconds since 1970, accurate to a second. `expired` is true for a deletion by TTL. `number`
    is the sequence number, which orders the changes of a shard.
    """

    kind: Kind
    key: dict[str, Any]
    old: dict[str, Any] | None
    new: dict[str, Any] | None
    at: float
    expired: bool
    shard: str
    number: str

    @classmethod
    def of(cls, record: dict[str, Any], shard: str) -> "Change":
        """Return the change in a record of GetRecords."""
        content = record["dynamodb"]
        old, new = content.get("OldImage"), content.get("NewImage")
        return cls(
            kind=record["eventName"].lower(),
            key=from_item(content["Keys"]),
            old=None if old is None else from_item(old),
            new=None if new is None else from_item(new),
            at=content["ApproximateCreationDateTime"],
            expired=record.get("userIdentity") == _EXPIRER,
            shard=shard,
            number=content["SequenceNumber"],
        )


@attrs.define
class _Shards:
    """The shards of a stream and the position in each. Pure."""

    start: Start | None  # None for a resumed stream
    at: dict[str, str] = attrs.field(factory=dict)  # the position in each unfinished shard
    done: set[str] = attrs.field(factory=set)
    parents: dict[str, str | None] = attrs.field(factory=dict)  # of all known shards
    listed: dict[str, dict[str, str]] = attrs.field(factory=dict)  # the SequenceNumberRange of each

    def learn(self, listed: list[dict[str, Any]]) -> None:
        """Replace the known shards by those that the service has listed."""
        self.parents = {shard["ShardId"]: shard.get("ParentShardId") for shard in listed}
        self.listed = {shard["ShardId"]: shard.get("SequenceNumberRange", {}) for shard in listed}
        if self.start is not None:
            for shard in listed:
                if self.start == "oldest" or not self.is_closed(shard["ShardId"]):
                    self.at[shard["ShardId"]] = LATEST if self.start == "latest" else BEGINNING
            self.start = None
        else:
            for name in self.parents:  # parents may be listed after their children
                if name not in self.at and name not in self.done and self._descends(name):
                    self.at[name] = BEGINNING
        named = {*self.parents, *self.parents.values()}
        self.done = {shard for shard in self.done if shard in named}

    def _descends(self, shard: str) -> bool:
        parent = self.parents.get(shard)
        while parent is not None:
            if parent in self.at or parent in self.done:
                return True
            parent = self.parents.get(parent)
        return False

    def orphan(self) -> str | None:
        """Return an open shard that would never be read, because the shards that led to it have been deleted."""
        for shard in self.listed:
            if not self.is_closed(shard) and shard not in self.at and shard not in self.done:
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

    def finish(self, shard: str) -> None:
        """A shard was read to its end."""
        del self.at[shard]
        self.done.add(shard)


class Stream:
    """The changes of a table. Iterate over them; the iteration ends when the stream was disabled and everything is read.

    One task may read at a time. Nothing stays open between two changes.
    """

    def __init__(self, client: Caller, table: str, start: str, poll_s: float) -> None:
        self._client = client
        self._table = table
        self._poll_s = poll_s
        self._start = start
        self._arn: str | None = None
        if start in ("latest", "oldest"):
            self._shards = _Shards("latest" if start == "latest" else "oldest")
        else:
            self._arn, self._shards = _resume(start)
        self._iterators: dict[str, str] = {}
        self._changes: list[Change] = []  # the next one is the last element
        self._ended: str | None = None  # the shard that ends with these changes
        self._turns: list[str] = []
        self._listed_at = 0.0  # when the shards were last listed
        self._idle = True  # no changes in this round
        self._begun = False

    def __repr__(self) -> str:
        return f"<Stream {self._arn or self._table} shards={len(self._shards.at)}>"

    @property
    def checkpoint(self) -> str:
        """The position to resume from, for `table.stream(start=...)`. Available once the stream has begun."""
        if self._arn is None:
            raise ValueError("the stream has not started yet")
        shards = self._shards
        tree = {"stream": self._arn, "at": shards.at, "done": sorted(shards.done)}
        return base64.urlsafe_b64encode(orjson.dumps(tree)).decode()

    async def begin(self) -> None:
        """Find the position to read from.

        "latest" means the moment when this returns. Iteration calls this automatically.
        """
        if self._begun:
            return
        if self._arn is None:
            answer = await self._client.call("DescribeTable", {"TableName": self._table})
            self._arn = answer["Table"].get("LatestStreamArn")
            if self._arn is None:
                raise ValueError(f"table {self._table} has no stream")
        await self._list_shards()
        if self._start == OLDEST:
            await self._skip_deleted()
        elif self._start != LATEST and (orphan := self._shards.orphan()) is not None:
            message = f"the changes between the checkpoint and {orphan} have been deleted"
            raise TrimmedData("TrimmedDataAccessException", message, 400, {})
        for shard in self._shards.readable():
            if shard not in self._iterators:
                await self._take_iterator(shard)
        self._begun = True

    async def _skip_deleted(self) -> None:
        """Move the positions to the oldest changes that are left. What is deleted later is a gap."""
        shards = self._shards
        pending = shards.readable()
        while pending:
            shard = pending.pop()
            try:
                await self._take_iterator(shard)
            except TrimmedData:
                await self._find_oldest(shard)
                pending += [child for child in shards.at if shards.parents.get(child) == shard]

    async def _find_oldest(self, shard: str) -> None:
        """Set the position in a shard whose beginning is deleted."""
        shards = self._shards
        shards.at[shard] = OLDEST
        iterator: str | None = await self._take_iterator(shard)
        del self._iterators[shard]
        while iterator is not None:
            answer = await self._client.call("GetRecords", {"ShardIterator": iterator, "Limit": 1})
            if answer["Records"]:
                shards.at[shard] = AT + answer["Records"][0]["dynamodb"]["SequenceNumber"]
                return
            if not shards.is_closed(shard):  # it has no end to read to
                return
            iterator = answer.get("NextShardIterator")
        shards.finish(shard)

    def __aiter__(self) -> AsyncIterator[Change]:
        return self

    async def __anext__(self) -> Change:
        await self.begin()
        while not self._changes:
            await self._step()
        return self._take()

    async def next_changes(self) -> list[Change]:
        """Return the changes of the next nonempty response, or no changes if no shard has new records.

        The checkpoint moves past the returned changes. Raises `StopAsyncIteration` where an iteration would end.
        """
        await self.begin()
        rounds = 0
        while not self._changes:
            if not self._turns and self._ended is None:
                if rounds and self._idle:
                    return []
                rounds += 1
            await self._step()
        return [self._take() for _ in range(len(self._changes))]

    def _take(self) -> Change:
        change = self._changes.pop()
        self._shards.at[change.shard] = change.number
        return change

    async def _step(self) -> None:
        if self._ended is not None:
            self._shards.finish(self._ended)
            self._iterators.pop(self._ended, None)
            self._ended = None
            await self._list_shards()
        elif not self._turns:
            await self._next_round()
        else:
            await self._read(self._turns.pop(0))

    async def _next_round(self) -> None:
        """Begin another round through all readable shards, after a pause if the last one found no changes."""
        if self._client.environment.monotonic() - self._listed_at > LIST_S:
            await self._list_shards()  # the children of a shard may appear some time after its end
        self._turns = self._shards.readable()
        if not self._turns and await self._list_shards() == "DISABLED" and not self._shards.at:
            raise StopAsyncIteration
        if self._idle or not self._turns:
            await self._client.environment.sleep(self._poll_s)
        self._idle = True

    async def _list_shards(self) -> str:
        """List the shards, and return the status of the stream."""
        self._listed_at = self._client.environment.monotonic()
        listed: list[dict[str, Any]] = []
        request: dict[str, Any] = {"StreamArn": self._arn}
        while True:
            described = (await self._client.call("DescribeStream", request))["StreamDescription"]
            listed += described.get("Shards", ())
            if "LastEvaluatedShardId" not in described:
                break
            request["ExclusiveStartShardId"] = described["LastEvaluatedShardId"]
        self._shards.learn(listed)
        status: str = described.get("StreamStatus", "ENABLED")
        return status

    async def _take_iterator(self, shard: str) -> str:
        """Return an iterator at the current position in a shard."""
        position = self._shards.at[shard]
        request = {"StreamArn": self._arn, "ShardId": shard}
        if position == BEGINNING and "StartingSequenceNumber" in self._shards.listed.get(shard, ()):
            position = AT + self._shards.listed[shard]["StartingSequenceNumber"]
        if position in (BEGINNING, OLDEST):  # for a shard that is not listed, the service raises an error
            request["ShardIteratorType"] = "TRIM_HORIZON"
        elif position.startswith(AT):
            request |= {"ShardIteratorType": "AT_SEQUENCE_NUMBER", "SequenceNumber": position[1:]}
        elif position == LATEST:
            request["ShardIteratorType"] = "LATEST"
        else:
            request |= {"ShardIteratorType": "AFTER_SEQUENCE_NUMBER", "SequenceNumber": position}
        iterator: str = (await self._client.call("GetShardIterator", request))["ShardIterator"]
        self._iterators[shard] = iterator
        return iterator

    async def _read(self, shard: str) -> None:
        """Read the next changes of a shard."""
        iterator = self._iterators.get(shard) or await self._take_iterator(shard)
        try:
            answer = await self._client.call("GetRecords", {"ShardIterator": iterator})
        except ExpiredIterator:
            if self._shards.at[shard] == LATEST:
                raise  # the position is lost, and the newest change of now would leave a gap
            answer = await self._client.call(
                "GetRecords", {"ShardIterator": await self._take_iterator(shard)}
            )
        following = answer.get("NextShardIterator")
        if following is None:
            self._ended = shard
        else:
            self._iterators[shard] = following
        self._changes = [Change.of(record, shard) for record in reversed(answer["Records"])]
        if self._changes or self._ended is not None:
            self._idle = False


def _resume(checkpoint: str) -> tuple[str, _Shards]:
    """Return the ARN and shards of a checkpoint. Raises `ValueError`."""
    try:
        tree = orjson.loads(base64.b64decode(checkpoint, altchars=b"-_", validate=True))
        return str(tree["stream"]), _Shards(None, dict(tree["at"]), set(tree["done"]))
    except (binascii.Error, orjson.JSONDecodeError, KeyError, TypeError, ValueError):
        raise ValueError("that is not a stream checkpoint") from None
