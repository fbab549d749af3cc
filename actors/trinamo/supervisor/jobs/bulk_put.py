"""Puts the items of a bucket's objects into a table that is in use, and reports those that were not written.

    <prefix>/AWSDynamoDB/BulkOperation/<account>:<id>-0/output/errors/output-00000.json.gz
    ...                                                       /condition-check-failures/...

The writes are ordinary ones, so indexes, streams and the history get them. The job is read before each batch, so a worker of an
old leader is at most one batch late.

A checkpoint follows each batch, so after a crash only the outcome of one batch is unknown. The next worker reads the items of that
batch from the table. A record was written if the table has its item now, and did not have it before the batch. Records without a
condition are simply written again, as DynamoDB may do.
"""

from collections import defaultdict
from typing import Any, Final, NamedTuple, NoReturn

import orjson

from trinamo.base import WrongEpoch
from trinamo.cluster.global_tables import journal_of, senders_of
from trinamo.cluster.records import PartitionRecord
from trinamo.cluster.replication import wait_replicated
from trinamo.cluster.view import Routes
from trinamo.expressions import CONDITION, Expressions, check_placeholders
from trinamo.formats.export_layout import GzipLines, root_below
from trinamo.formats.records import InputFormat
from trinamo.model.backups.jobs import TABLE_IS_GONE
from trinamo.model.indexes.indexes import entry_size, indexes_of
from trinamo.model.requests.errors import REPLICATED_WRITE_CONFLICT, transaction_conflict, validation
from trinamo.model.tables.specs import TableStatus
from trinamo.model.values.items import encode_item
from trinamo.model.values.validation import read_attributes
from trinamo.partition.evaluation.writes import ANSWER_IS_FULL, INDEX_LAGS
from trinamo.partition.messages.replication import JournalWrite
from trinamo.partition.messages.requests import PUT, ExpressionText, Get, ItemWrite, Write, WriteResult
from trinamo.partition.state.stored import item_of
from trinamo.s3.store import StoreFailed
from trinamo.supervisor.jobs.load import CheckedItem, Load, check_item
from trinamo.supervisor.jobs.running_job import JobFailed, RunningJob

RETRY_S: Final = 0.02  # after a transaction's lock or a lagging index
WRITES_MAX: Final = 25  # in one request, as in a BatchWriteItem: the table has other clients
OLD_ITEMS_MAX: Final = 10  # in one answer, each of up to 400 KB
UNIT_SIZE: Final = 1024  # DynamoDB: bytes of a write request unit
_UNCHANGED: Final = "unchanged"  # the note with the records of the batch whose items the table had before it
_NAMES: Final = "ExpressionAttributeNames"
_VALUES: Final = "ExpressionAttributeValues"
_FOLDERS: Final = {"ERROR": "errors", "CONDITION_CHECK_FAILURE": "condition-check-failures"}
_CANCELLED: Final = {"FailureCode": "RequestCancelled", "FailureMessage": "The bulk operation was cancelled"}


class _Put(NamedTuple):
    """A write, and the object and position of its record."""

    write: ItemWrite
    item: CheckedItem
    key: str
    position: int


class _Cancelled(Exception):
    """A user has cancelled the job."""


class BulkPut(Load[_Put]):
    """One run of a bulk put's worker."""

    saves_each_batch = True

    def __init__(self, job: RunningJob) -> None:
        source = job.described["InputS3Configuration"]
        members = frozenset({"Item", CONDITION, _NAMES, _VALUES})
        compression = source.get("InputCompressionType", "NONE")
        super().__init__(job, source, InputFormat(source["InputFormat"], compression, members=members))
        self._output = job.described["OutputS3Configuration"]
        self._reports = {kind: list[bytes]() for kind in self._output["OutputType"]}
        self._spec = job.table.target_spec
        self._indexes = indexes_of(self._spec)
        self._next_at = 0.0  # the time from which MaxWriteRequestUnits allows the next batch
        self._is_in_doubt = job.is_resumed  # an earlier run may have written a part of the next batch
        self._has_written = False
        self._conditional: dict[
            bytes, bool
        ] = {}  # for each key of the batch: whether its record has a condition

    async def run(self) -> None:
        """Raises operating errors and `JobFailed`."""
        try:
            if not self._is_in_doubt and await self.job.is_cancelled():
                raise _Cancelled
            if self._reports:  # a missing bucket must be found before any item is written
                await self.job.context.store.find(self.job.bucket(self._output), self._folder(), 1)
            if self.progress.is_read and await self.job.is_cancelled():
                raise _Cancelled
            await self.read_all()
        except _Cancelled:
            await self.job.end("CANCELLED", _CANCELLED)
        except StoreFailed as error:
            # Before the first batch of a run, the counts of the checkpoint are the latest.
            await self.job.fail(error.code, str(error), self._counts() if self._has_written else None)
        else:
            await self.job.end("COMPLETED_WITH_ERRORS" if self.progress.failed else "COMPLETED", {})

    def prepare(self, record: dict[str, Any]) -> tuple[_Put, int]:
        item, condition = check_item(record["Item"], self._spec.keys, self._indexes), _condition(record)
        needs_old = condition is not None and "CONDITION_CHECK_FAILURE" in self._reports
        write = ItemWrite(PUT, item.key, item.encoded, item.size, condition, None, needs_old)
        size = len(item.encoded) + (0 if condition is None else len(condition.text) + len(condition.values))
        return _Put(write, item, self.progress.key, self.progress.index), size

    def needs_new_batch(self, write: _Put) -> bool:
        """If a batch had two records for a key, the item would not tell which of their conditions were met."""
        key, is_conditional = write.item.key, write.write.condition is not None
        if not self.batch:
            self._conditional.clear()
        is_repeated = key in self._conditional and (is_conditional or self._conditional[key])
        if is_repeated:
            self._conditional.clear()
        self._conditional[key] = is_conditional
        return is_repeated

    def report(self, reason: str) -> None:
        self._report("ERROR", self.progress.key, self.progress.index, reason)

    async def write(self) -> None:
        clock = self.job.context.clock
        await clock.sleep_until(self._next_at)
        if (rate := self.job.described.get("MaxWriteRequestUnits")) and not self.job.context.settled:
            self._next_at = (
                clock.monotonic() + sum(-(-put.item.size // UNIT_SIZE) for put in self.batch) / rate
            )
        is_cancelled = await self.job.is_cancelled()
        if (
            is_cancelled and self._is_in_doubt
        ):  # the last run may have failed because the table rejects writes
            is_sent = _UNCHANGED in self.job.notes or all(put.write.condition is None for put in self.batch)
            await self._recover(self.batch if is_sent else [])
            await self._stop()
        if is_cancelled and not self.job.progress:
            raise _Cancelled  # before the first item
        await self._receive()
        conditional = [put for put in self.batch if put.write.condition is not None]
        await (self._recover if _UNCHANGED in self.job.notes else self._note_unchanged)(conditional)
        self._is_in_doubt, self._has_written = False, True
        while True:
            self.batch = await self._write(self.batch)
            if not self.batch or (is_cancelled := await self.job.is_cancelled()):
                break
            await clock.sleep_until(clock.monotonic() + RETRY_S)
        if is_cancelled:
            await self._stop()

    async def _stop(self) -> NoReturn:
        """End a cancelled job. Its counts and reports include what was done of the batch."""
        progress = self.progress
        progress.processed -= len(self.batch)
        progress.is_read, self.batch = True, []  # if this run crashes now, the next one only ends the job
        await self.save(0)
        raise _Cancelled

    async def _receive(self) -> None:
        """In settled mode, wait for the writes of other Regions, as a request does. The worker retries if they are late."""
        context, table = self.job.context, self.job.table
        if context.settled and table.member is not None and not journal_of(table, context.view.tables):
            for peer in senders_of(table, context.view.tables):
                if peer.status is not TableStatus.CREATING:  # or it has taken no writes
                    await wait_replicated(context.router, peer, table.member.name, unless_held=True)

    async def _note_unchanged(self, puts: list[_Put]) -> None:
        """Before a batch is sent, store which of these records would look as if they had been written."""
        if puts:
            await self.job.note(_UNCHANGED, await self._find_stored(puts))

    async def _recover(self, puts: list[_Put]) -> None:
        """Count those of these records that an earlier run has written, and remove them from the batch."""
        written = set(await self._find_stored(puts)) - set(self.job.notes.get(_UNCHANGED, ()))
        for number in sorted(written, reverse=True):
            put = self.batch.pop(number)
            self._note(put, WriteResult(True, 0, put.item.size))

    async def _find_stored(self, puts: list[_Put]) -> list[int]:
        """Return the positions in the batch of those of these records whose items the table has."""
        context, table = self.job.context, self.job.table
        routes = Routes(journal_of(table, context.view.tables) or table)
        groups = defaultdict[PartitionRecord, list[_Put]](list)
        for put in puts:
            groups[routes.of(put.item.key)].append(put)
        found = set[int]()
        for route, group in groups.items():
            rest = group
            while rest:  # a response has only the first values if they are large
                request = Get(route.epoch, tuple(put.item.key for put in rest))
                values = (await context.router.read(route, request)).values
                for put, value in zip(rest, values, strict=False):
                    if value is not None and item_of(value) == put.item.encoded:
                        found.add(id(put))
                rest = rest[len(values) :]
        return [number for number, put in enumerate(self.batch) if id(put) in found]

    async def _write(self, batch: list[_Put]) -> list[_Put]:
        """Send writes to their partitions. Returns those that must be sent again."""
        table = self.job.table
        if table.is_retired or table.status is TableStatus.DELETING:
            raise JobFailed(*TABLE_IS_GONE.values())
        if table.target_spec is not self._spec:
            self._spec, self._indexes = table.target_spec, indexes_of(table.target_spec)
        context = self.job.context
        journal = journal_of(table, context.view.tables)
        if journal and (
            not journal.is_open_journal or context.region_faults.cut(journal.region, table.region)
        ):
            return batch
        routes, again = Routes(journal or table), list[_Put]()
        groups = defaultdict[PartitionRecord, list[_Put]](list)
        for put in batch:
            groups[routes.of(put.item.key)].append(put)
        for route, puts in groups.items():
            count = OLD_ITEMS_MAX if any(put.write.return_old for put in puts) else WRITES_MAX
            for first in range(0, len(puts), count):
                again += await self._send(
                    route, puts[first : first + count], table.region if journal else None
                )
        return again

    async def _send(self, route: PartitionRecord, puts: list[_Put], region: str | None) -> list[_Put]:
        """With the `region` of a strong table, the route is one of its journal."""
        writes = tuple(put.write for put in puts)
        request = JournalWrite(route.epoch, writes, region) if region else Write(route.epoch, writes)
        try:
            answer = await self.job.context.router.call(route, request)
        except WrongEpoch:
            return puts
        return [put for put, result in zip(puts, answer.results, strict=True) if not self._note(put, result)]

    def _note(self, put: _Put, result: WriteResult) -> bool:
        """Count the result of a write. Returns False if it had no effect, and may have one later."""
        item, usage = put.item, self.progress.usage
        if result.error is not None:
            temporary = (ANSWER_IS_FULL, INDEX_LAGS, REPLICATED_WRITE_CONFLICT, transaction_conflict().code)
            if result.error.code in temporary:
                return False
            self.progress.failed += 1
            self._report("ERROR", put.key, put.position, result.error.text)
        elif not result.condition_met:
            images = {"newImage": item.tree} | (
                {} if result.old is None else {"oldImage": orjson.Fragment(result.old)}
            )
            self._report(
                "CONDITION_CHECK_FAILURE", put.key, put.position, "The conditional request failed", images
            )
        else:
            for index in () if self._indexes is None else self._indexes.all:
                if size := entry_size(index.entry(item.tree), item.tree, item.size):
                    usage[index.name] = usage.get(index.name, 0) + size
        usage[""] = usage.get("", 0) + item.size
        return True

    def _report(
        self, kind: str, key: str, position: int, reason: str, images: dict[str, Any] | None = None
    ) -> None:
        if kind in self._reports:
            location = {"inputSourceArn": f"arn:aws:s3:::{self.bucket.name}/{key}", "itemIndex": position}
            line = orjson.dumps({"itemLocation": location, "errorMessages": [reason], **(images or {})})
            self._reports[kind].append(b"%b\n" % line)
            self.unsaved_size += len(line)

    async def save(self, size: int) -> None:
        job, progress = self.job, self.progress
        for kind, lines in self._reports.items():
            file = GzipLines()
            for line in lines:
                file.add(line)
                if job.is_pause_due(len(line)):
                    await job.pause()
            content = file.finish()
            if lines:
                key = f"{self._folder()}/{_FOLDERS[kind]}/output-{progress.reports:05}.json.gz"
                await job.context.store.put(job.bucket(self._output), key, content)
        progress.reports += any(self._reports.values())
        self._reports = {kind: [] for kind in self._reports}
        await job.save(progress, self._counts())

    def _counts(self) -> dict[str, Any]:
        return {
            "ProcessedItemCount": self.progress.processed - len(self.batch),
            "FailedItemCount": self.progress.failed,
            "ProcessedInputBytes": self.stored_size,
            "TotalInputBytes": self.total_size,
            "BulkOperationUsage": [self._usage()],
        }

    def _folder(self) -> str:
        name = self.job.arn.split(":", 4)[4].replace("bulk-operation/", "")
        return f"{root_below(self._output.get('S3KeyPrefix'))}/BulkOperation/{name}-0/output"

    def _usage(self) -> dict[str, Any]:
        used = self.progress.usage
        usage: dict[str, Any] = {
            "TableName": self.job.described["TableDetails"][0]["TableName"],
            "BulkPutBytes": sum(used.values()),
            "Table": {"BulkPutBytes": used.get("", 0)},
        }
        for index in () if self._indexes is None else self._indexes.all:
            if index.name in used:
                member = "LocalSecondaryIndexes" if index.is_local else "GlobalSecondaryIndexes"
                usage.setdefault(member, {})[index.name] = {"BulkPutBytes": used[index.name]}
        return usage


def _condition(record: dict[str, Any]) -> ExpressionText | None:
    """Return the checked condition of a record. Raises `ApiError`."""
    if len(record) == 1:
        return None
    text, names, raw = record.get(CONDITION), record.get(_NAMES), record.get(_VALUES)
    is_typed = (
        isinstance(text, str | None) and isinstance(names, dict | None) and isinstance(raw, dict | None)
    )
    if not is_typed or not all(isinstance(name, str) for name in (names or {}).values()):
        raise validation(
            f"{CONDITION} must be a string, {_NAMES} a map of strings, and {_VALUES} a map of values"
        )
    values = None if raw is None else read_attributes(raw)
    check_placeholders({CONDITION: text}, names, values)
    if text is None:
        return None
    Expressions.read({CONDITION: text}, names, None if values is None else values.tree)
    return ExpressionText(text, names, b"" if values is None else encode_item(values.tree))
