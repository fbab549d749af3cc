"""Begins and ends jobs. The ledger has the job and the catalog what it does to its table, and both change in one log entry.

A table names its running jobs in `TableRecord.jobs`, so that the supervisor finds them. An export also has a `Hold`, and an
imported table a `Filling` until it has all its items. A running job that no table names has lost its table, and has failed.
"""

from collections.abc import Sequence

import attrs

from trinamo.cluster.backups import without_hold
from trinamo.cluster.catalog import Tables
from trinamo.cluster.records import TableRecord
from trinamo.model.backups.jobs import TABLE_IS_GONE, Job


def with_running(table: TableRecord, job: Job) -> TableRecord:
    """Return the table with a job that begins."""
    return attrs.evolve(table, jobs=(*table.jobs, job.arn))


def without_running(table: TableRecord, arn: str) -> TableRecord:
    """Return the table without a job that ends, and without its hold."""
    return attrs.evolve(without_hold(table, arn), jobs=tuple(each for each in table.jobs if each != arn))


def end_orphans(jobs: Sequence[Job], tables: Tables, now: float) -> tuple[Job, ...]:
    """Return the jobs, with those failed whose table is gone."""
    named = {arn for table in tables.values() for arn in table.jobs}
    return tuple(
        each.ended("FAILED", TABLE_IS_GONE, now) if each.is_running and each.arn not in named else each
        for each in jobs
    )
