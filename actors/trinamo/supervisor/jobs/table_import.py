"""Fills a new table from the objects of a bucket.

    all records are read -> the partitions are complete -> catalog: no filling -> the table is ACTIVE -> the import ends

A worker of an old leader can only write the same items again, and nothing once the partitions are complete.
"""

from typing import Any, Final

import attrs

from trinamo.base.log import Logger
from trinamo.cluster.filling import Row, end_filling, fill
from trinamo.formats.records import InputFormat
from trinamo.model.indexes.indexes import indexes_of
from trinamo.model.tables.specs import TableStatus
from trinamo.supervisor.feed.partition_settings import configure_all
from trinamo.supervisor.jobs.load import Load, check_item
from trinamo.supervisor.jobs.running_job import RunningJob

LOGGED_MAX: Final = 100  # bad items of one import
_BAD_ITEMS: Final = {
    "FailureCode": "ItemValidationError",
    "FailureMessage": "Some of the items failed validation checks and were not imported."
    " Please check CloudWatch error logs for more details.",
}

_log = Logger("trinamo.cluster")


class Import(Load[Row]):
    """One run of an import's worker."""

    def __init__(self, job: RunningJob) -> None:
        described, spec = job.described, job.table.spec
        csv = described.get("InputFormatOptions", {}).get("Csv", {})
        format_ = InputFormat(
            described["InputFormat"],
            described["InputCompressionType"],
            csv.get("Delimiter", ","),
            csv.get("HeaderList"),
            {each.name: each.type for each in spec.attributes},
        )
        super().__init__(job, described["S3BucketSource"], format_)
        self._keys = spec.keys
        self._indexes = indexes_of(spec)

    async def run(self) -> None:
        """Raises operating errors, `StoreFailed` and `JobFailed`."""
        job, context = self.job, self.job.context
        if job.table.filling is not None:
            await configure_all(context.router, job.table)
            await self.read_all()
            await end_filling(context.router, job.table)
            context.failpoints.crash_point("import: filled, not in the catalog")
            await context.catalog.update(job.table.table_id, lambda table: attrs.evolve(table, filling=None))
        while job.table.status is TableStatus.CREATING:
            await context.view.wait_change()
        await (job.end("FAILED", _BAD_ITEMS) if self.progress.failed else job.end("COMPLETED", {}))

    def prepare(self, record: dict[str, Any]) -> tuple[Row, int]:
        key, size, encoded, _ = check_item(record["Item"], self._keys, self._indexes)
        return (key, size, encoded), len(encoded)

    def report(self, reason: str) -> None:
        progress = self.progress
        if progress.failed <= LOGGED_MAX:
            _log.warning(
                "item not imported",
                importArn=self.job.arn,
                bucket=self.bucket.name,
                key=progress.key,
                itemIndex=progress.index,
                reason=reason[:1000],
            )

    async def write(self) -> None:
        last_of_each = {row[0]: row for row in self.batch}
        await fill(
            self.job.context.clock, self.job.context.router, self.job.table, sorted(last_of_each.values())
        )

    async def save(self, size: int) -> None:
        progress = self.progress
        counts = {
            "ProcessedSizeBytes": size,
            "ProcessedItemCount": progress.processed,
            "ImportedItemCount": progress.processed - progress.failed,
            "ErrorCount": progress.failed,
        }
        await self.job.save(progress, counts)
