"""The stream records that triggers have yet to process, which a snapshot must not lose.

A restored table has a new stream. So the restore of an unnamed snapshot gives these records back as discarded ones, for a replay.
They are read while requests are held back, so a function cannot write meanwhile. A call in progress counts as unprocessed.
"""

from collections.abc import AsyncGenerator, Callable, Container
from contextlib import aclosing
from functools import partial
from typing import Any, Final

import orjson

from trinamo.base import Tree
from trinamo.cluster.router import Unroutable
from trinamo.gateway.control_errors import BadControlRequest
from trinamo.gateway.http.protocol import Handle
from trinamo.model.requests.errors import ApiError
from trinamo.server.calls import call
from trinamo.server.triggers.blockages import blockage_text
from trinamo.server.triggers.checkpoints import FINISHED, Ask
from trinamo.server.triggers.consumer import Consumer
from trinamo.server.triggers.discards import RECORDS_MAX, SIZE_MAX, DiscardedRecords
from trinamo.server.triggers.invoker import new_request_id
from trinamo.server.triggers.shard_reader import TriggerContext
from trinamo.server.triggers.triggers import Triggers
from trinamo.triggers.delivery import AT, Discarded, Record
from trinamo.triggers.events import discarded_event, lambda_record

CONDITION: Final = "UnprocessedAtSnapshot"
_NOTE_SIZE: Final = 1_000  # a discarded record is kept with Lambda's description of its batch
_INVALID_POSITION: Final = ("TrimmedDataAccessException", "ValidationException")


class UnprocessedRecords:
    """The steps of one process, in `functions`.

    `past_barrier` answers requests while others are held back. `sender` is the account and the Region of the triggers that name none.
    """

    def __init__(
        self,
        triggers: Triggers,
        context: TriggerContext,
        past_barrier: Callable[[], Handle],
        sender: tuple[str, str],
        *,
        declared: bool,
    ) -> None:
        self._triggers = triggers
        self._context = context
        self._past_barrier = past_barrier
        self._sender = sender
        self._declared = declared
        self.functions = {"find unprocessed": self._find, "give back unprocessed": self._give_back}

    async def _find(self, request: dict[str, Any]) -> Tree:
        """Return the triggers of the `tables` that are `behind`. Each has its `batches`, or None if it cannot keep them."""
        behind = []
        for trigger in self._triggers.consumers():
            sender = trigger.account or self._sender[0], trigger.region or self._sender[1]
            ask = partial(self._ask, sender)
            try:
                batches = await _collect(
                    trigger, self._context, ask, set(request["tables"]), keeps=request["keeps"]
                )
            except ApiError as error:
                raise Unroutable(
                    f"the stream of the trigger {trigger.name} cannot be read: {error}"
                ) from error
            if batches != []:
                blocked = list(map(blockage_text, trigger.blocked))
                identity = {"name": trigger.name, "account": trigger.account}
                behind.append(identity | {"batches": batches, "blocked": blocked})
        return {"behind": behind, "declared": self._declared, "running": self._triggers.has_started}

    async def _ask(
        self, sender: tuple[str, str], operation: str, parameters: dict[str, Any]
    ) -> dict[str, Any]:
        return await call(self._past_barrier(), operation, parameters, sender)

    async def _give_back(self, request: dict[str, Any]) -> int:
        """Add a `batch` to the discarded records of its trigger. Return their number, or 0 if the trigger is not here."""
        for trigger in self._triggers.consumers():
            if (trigger.name, trigger.account) == (request["trigger"], request["account"]):
                note, records = orjson.loads(request["batch"])
                trigger.discards.add(DiscardedRecords(note, tuple(records), None))
                try:
                    await trigger.discards.save()
                except ApiError as error:
                    raise BadControlRequest(
                        f"the tables were restored, but not the unprocessed records of the trigger {trigger.name}, "
                        f"so restore the snapshot again: {error}"
                    ) from error
                return len(records)
        return 0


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
