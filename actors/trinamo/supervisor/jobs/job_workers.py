"""Runs a worker for each job that a table names, and fails a job that keeps crashing its node.

A node adds its name to the job's stored progress when it first starts the job. So a repeated name proves a restart.
"""

from collections.abc import Iterable
from contextlib import nullcontext
from typing import Final

import trio

from trinamo.base.log import Logger
from trinamo.cluster.records import SYSTEM_PARTITION, TableRecord
from trinamo.supervisor.loop.control_context import ControlContext
from trinamo.supervisor.loop.worker_set import Worker, WorkerSet

JOBS_AT_ONCE: Final = 4  # each has some megabytes in memory; the others wait
DELAY_S: Final = 1.0  # before a job begins in realistic mode, so that clients see it IN_PROGRESS
CRASHES_MAX: Final = 3  # without a checkpoint between them. Then the job is taken to be their cause
CRASHED: Final = (
    f"The server stopped {CRASHES_MAX} times while the job was at the same position, so the job is not tried again."
    " Its input may need more memory than the server has."
)

_log = Logger("trinamo.cluster")

Key = tuple[str, str]
"""The id of a table, and the ARN of its job."""


class JobWorkers(WorkerSet[Key]):
    """Runs the jobs of all tables, on the node that leads the system partition."""

    def __init__(self, context: ControlContext) -> None:
        super().__init__(context)
        self.turns = trio.Semaphore(JOBS_AT_ONCE)
        self.last_attempt = trio.Lock()
        """Jobs make their last attempts one at a time, so that a job does not fail for the crashes of another."""
        self.started: set[Key] = set()
        """The jobs that this node has started since its own start."""

    def wanted(self, table: TableRecord) -> Iterable[Key]:
        is_wanted = table.jobs and self.context.leads(SYSTEM_PARTITION)
        return [(table.table_id, arn) for arn in table.jobs] if is_wanted else ()

    def make_worker(self, key: Key) -> Worker:
        routes = self.context.view.routes
        self.started = {
            (id_, arn) for id_, arn in self.started if id_ in routes and arn in routes[id_].record.jobs
        }
        return _JobWorker(self, key)


class _JobWorker(Worker):
    """One job. After an operating error it continues at the last checkpoint."""

    def __init__(self, workers: JobWorkers, key: Key) -> None:
        super().__init__()
        self._context = context = workers.context
        self._workers = workers
        self._key = key
        self._begins_at = context.clock.monotonic() + (0 if context.settled else DELAY_S)

    async def run(self) -> None:
        from trinamo.supervisor.jobs.kinds import do_job  # few clusters ever need it
        from trinamo.supervisor.jobs.running_job import RunningJob

        workers = self._workers
        await self._context.clock.sleep_until(self._begins_at)
        async with workers.turns:
            job = await RunningJob.find(self._context, *self._key)
            if job is None:
                return
            is_new = self._key not in workers.started
            crashes = job.count_crashes() if is_new else 0
            if crashes >= CRASHES_MAX:
                _log.warning("job failed after repeated crashes", job=job.arn, crashes=crashes)
                await job.fail("InternalServerError", CRASHED)
                return
            async with workers.last_attempt if crashes == CRASHES_MAX - 1 else nullcontext():
                if is_new or not job.is_resumed:
                    workers.started.add(
                        self._key
                    )  # first, since a note whose response is lost must not be repeated
                    await job.note_start()
                await do_job(job)
