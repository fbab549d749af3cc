"""The stream records that triggers have yet to process, which a snapshot must not lose.

A restored table has a new stream. So the restore of an unnamed snapshot gives these records back as discarded ones, for a replay.
They are read while requests are held back, so a function cannot write meanwhile. A call in progress counts as unprocessed.
"""

from collections.abc import AsyncGenerator, Callable, Container, Iterable, Iterator
from contextlib import aclosing, contextmanager
from functools import partial
from typing import Any, Final

import orjson
import trio

from trinamo.base import Tree
from trinamo.cluster.router import Unroutable
from trinamo.gateway.control_errors import BadControlRequest
from trinamo.gateway.http.protocol import Handle
from trinamo.model.requests.errors import ApiError
from trinamo.server.calls import call
from trinamo.server.triggers.blockages import blockage_text, next_step
from trinamo.server.triggers.checkpoints import FINISHED, Ask
from trinamo.server.triggers.consumer import Consumer
from trinamo.server.triggers.discards import RECORDS_MAX, SIZE_MAX, DiscardedRecords
from trinamo.server.triggers.invoker import new_request_id
from trinamo.server.triggers.shard_reader import TriggerContext
from trinamo.server.triggers.stopped import StoppedTriggers
from trinamo.server.triggers.triggers import CATCH_UP_MAX_S, Triggers
from trinamo.triggers.delivery import AT, Discarded, Record
from trinamo.triggers.events import discarded_event, lambda_record

CONDITION: Final = "UnprocessedAtSnapshot"
_NOTE_SIZE: Final = 1_000  # a discarded record is kept with Lambda's description of its batch
_INVALID_POSITION: Final = ("TrimmedDataAccessException", "ValidationException")


class UnprocessedRecords:
    """The steps of one process, in `functions`. Those for `stopped` triggers are performed by only one process.

    `past_barrier` answers requests while others are held back. `sender` is the account and the Region of the triggers that name none.
    `has_checkpoints` tells whether the table of the checkpoints exists.
    """

    def __init__(
        self,
        triggers: Triggers,
        context: TriggerContext,
        past_barrier: Callable[[], Handle],
        sender: tuple[str, str],
        has_checkpoints: Callable[[], bool],
        *,
        declared: bool,
    ) -> None:
        self._triggers = triggers
        self._context = context
        self._past_barrier = past_barrier
        self._sender = sender
        self._has_checkpoints = has_checkpoints
        self._declared = declared
        self.functions = {
            "find unprocessed": self._find,
            "find unprocessed of stopped": self._find_of_stopped,
            "give back unprocessed": self._give_back,
            "give back to stopped": self._give_back_to_stopped,
            "retry blocked": self._retry,
            "forget stopped": self._forget,
        }

    async def _find(self, request: dict[str, Any]) -> Tree:
        """Return the identities of the `running` triggers, and those of the `tables` that are `behind`."""
        running = self._triggers.consumers()
        return {
            "behind": await self._behind(running, request),
            "running": [each.identity for each in running],
            "declared": self._declared,
            "started": self._triggers.has_started,
        }

    async def _find_of_stopped(self, request: dict[str, Any]) -> list[Tree]:
        if not request["tables"] or not self._may_have_stopped():
            return []
        try:
            stopped = await StoppedTriggers(partial(self._ask, self._sender), request["running"]).consumers()
        except ApiError as error:
            raise Unroutable(f"the checkpoints of triggers cannot be read: {error}") from error
        return [each | {"stopped": True} for each in await self._behind(stopped, request)]

    def _may_have_stopped(self) -> bool:
        return self._context.checkpoints.is_stored and self._has_checkpoints()

    async def _behind(self, triggers: Iterable[Consumer], request: dict[str, Any]) -> list[Tree]:
        """Each trigger of the result has its `batches`, or None if the snapshot cannot keep them."""
        behind, tables = [], set(request["tables"])
        for trigger in triggers if tables else ():
            sender = trigger.account or self._sender[0], trigger.region or self._sender[1]
            ask = partial(self._ask, sender)
            try:
                batches = await _collect(trigger, self._context, ask, tables, keeps=request["keeps"])
            except ApiError as error:
                raise Unroutable(
                    f"the stream of the trigger {trigger.name} cannot be read: {error}"
                ) from error
            if batches != []:
                names = {"name": trigger.name, "stored_name": trigger.stored_name, "account": trigger.account}
                blocked = [
                    each | {"cause": blockage_text(each), "next_step": next_step(trigger.name, each)}
                    for each in trigger.blockages.show()
                ]
                behind.append(names | {"batches": batches, "blocked": blocked})
        return behind

    async def _ask(
        self, sender: tuple[str, str], operation: str, parameters: dict[str, Any]
    ) -> dict[str, Any]:
        return await call(self._past_barrier(), operation, parameters, sender)

    async def _retry(self, request: dict[str, Any]) -> None:
        """Let the `triggers` call their functions once more with each failing batch."""
        clock, chosen = self._context.clock, set(map(tuple, request["triggers"]))
        with clock.cancel_scope(clock.monotonic() + CATCH_UP_MAX_S):
            async with trio.open_nursery() as nursery:
                for trigger in self._triggers.consumers():
                    if trigger.identity in chosen:
                        nursery.start_soon(trigger.blockages.retry, clock)

    async def _give_back(self, request: dict[str, Any]) -> int:
        """Add a `batch` to the discarded records of its `trigger`. Return their number, or 0 if the trigger is not here."""
        with _after_restore(request["name"]):
            for trigger in self._triggers.consumers():
                if trigger.identity == tuple(request["trigger"]):
                    return await _discard(trigger, request["batch"])
        return 0

    async def _give_back_to_stopped(self, request: dict[str, Any]) -> int:
        """Do what `_give_back` does, for a trigger that no process runs."""
        if not self._may_have_stopped():
            return 0
        with _after_restore(request["name"]):
            for trigger in await StoppedTriggers(self._context.ask, ()).consumers():
                if trigger.identity == tuple(request["trigger"]):
                    await trigger.discards.load()
                    return await _discard(trigger, request["batch"])
        return 0

    async def _forget(self, request: dict[str, Any]) -> bool:
        """Return whether a stopped trigger had the `name`."""
        if not self._may_have_stopped():
            return False
        try:
            return await StoppedTriggers(self._context.ask, request["running"]).forget(request["name"])
        except ApiError as error:
            raise BadControlRequest(f"the trigger may not be forgotten, so try again: {error}") from error


async def _discard(trigger: Consumer, batch: bytes) -> int:
    note, records = orjson.loads(batch)
    trigger.discards.add(DiscardedRecords(note, tuple(records), None))
    await trigger.discards.save()
    return len(records)


@contextmanager
def _after_restore(trigger: str) -> Iterator[None]:
    try:
        yield
    except ApiError as error:
        raise BadControlRequest(
            f"the tables were restored, but not the unprocessed records of the trigger {trigger}, "
            f"so restore the snapshot again: {error}"
        ) from error


async def _collect(
    trigger: Consumer, context: TriggerContext, ask: Ask, tables: Container[str], *, keeps: bool
) -> list[bytes] | None:
    """Return a trigger's unprocessed records as batches of JSON, or None if they exceed what it `keeps`."""
    batches: list[bytes] = []
    count = size = 0
    async with aclosing(_pages(trigger, context, ask, tables)) as pages:
        async for stream_arn, shard_id, page in pages:
            records = tuple(each for each in page if trigger.mapping.matches(lambda_record(each, stream_arn)))
            if not records:
                continue
            note = discarded_event(
                Discarded(records, CONDITION, 0),
                stream_arn=stream_arn,
                shard_id=shard_id,
                function=trigger.name,
                called=False,
                request_id=new_request_id(context.random),
                now_s=context.wall(),
            )
            batches.append(orjson.dumps([note, records]))
            count += len(records)
            size += len(batches[-1]) + len(records) * _NOTE_SIZE
            if not keeps or count > RECORDS_MAX or size > SIZE_MAX:
                return None
    return batches


async def _pages(
    trigger: Consumer, context: TriggerContext, ask: Ask, tables: Container[str]
) -> AsyncGenerator[tuple[str, str, list[Record]]]:
    """Yield the records after the trigger's position in each shard, parents first. `tables` are the IDs of those to look at."""
    if context.wait_for_stream is not None:
        await context.wait_for_stream(trigger.table)
    try:
        streams = (await ask("ListStreams", {"TableName": trigger.table}))["Streams"]
    except ApiError as error:
        if error.code != "ResourceNotFoundException":
            raise
        return
    for stream in sorted(streams, key=lambda each: each["StreamLabel"]):
        arn = stream["StreamArn"]
        table_id = context.table_id_of(trigger.table, arn, account=trigger.account, region=trigger.region)
        if table_id not in tables or trigger.position(arn, None) == FINISHED:
            continue
        for shard_id in await _shard_ids(ask, arn):
            if (position := trigger.position(arn, shard_id)) == FINISHED:
                continue
            iterator = await _iterator(ask, {"StreamArn": arn, "ShardId": shard_id}, position)
            while (page := await ask("GetRecords", {"ShardIterator": iterator}))["Records"]:
                yield arn, shard_id, page["Records"]
                if (iterator := page.get("NextShardIterator")) is None:
                    break


async def _shard_ids(ask: Ask, stream_arn: str) -> list[str]:
    ids: list[str] = []
    after: dict[str, str] = {}
    while True:
        found = (await ask("DescribeStream", {"StreamArn": stream_arn} | after))["StreamDescription"]
        ids += [shard["ShardId"] for shard in found["Shards"]]
        if "LastEvaluatedShardId" not in found:
            return ids
        after = {"ExclusiveStartShardId": found["LastEvaluatedShardId"]}


async def _iterator(ask: Ask, shard: dict[str, str], position: str | None) -> str | None:
    """Return an iterator at a position, or at the oldest record if the shard lacks that position."""
    start = {"ShardIteratorType": "TRIM_HORIZON"}
    if position is not None:
        kind = "AT_SEQUENCE_NUMBER" if position.startswith(AT) else "AFTER_SEQUENCE_NUMBER"
        start = {"ShardIteratorType": kind, "SequenceNumber": position.removeprefix(AT)}
    try:
        return str((await ask("GetShardIterator", shard | start))["ShardIterator"])
    except ApiError as error:
        if position is None or error.code not in _INVALID_POSITION:
            raise
    return await _iterator(ask, shard, None)
