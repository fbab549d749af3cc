"""Makes the executions after the ordinary one. Each begins with the initial tables, has a time limit, and changes no report.

A *report* here is a file such as a JUnit or coverage report, which `Reports` puts back after each execution. Only in
`watching` does the word mean the report of a sandbox.
"""

import json
import math
import sys
import tempfile
from collections.abc import Callable, Collection, Iterator, Mapping
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import TYPE_CHECKING, Final

import click

from trinamo.base import Tree
from trinamo.bugs.chaos.records.reasons import Reason
from trinamo.cli.run.chaos_adapter.failures import Failures
from trinamo.cli.run.chaos_adapter.reports import Reports, diverted
from trinamo.cli.run.execution import Command, Execution
from trinamo.cli.run.wishes import Wishes
from trinamo.gateway.control_errors import BadControlRequest
from trinamo.server.init.loader import InitialLoader
from trinamo.server.layers.chain import Layer, Place
from trinamo.testing.chaos_adapter.isolation.gate_notices import possible_leaks_in
from trinamo.testing.chaos_adapter.reports.progress import Progress, Status

if TYPE_CHECKING:
    from trinamo.server.service.cluster import Cluster

TIMEOUT_FACTOR: Final = 3  # times the first execution
TIMEOUT_EXTRA_S: Final = 30.0  # for backoff, and for the timeouts of tests
TIMEOUTS_MAX: Final = 4  # after so many executions have timed out, no further one begins
RESTORE_WAIT_S: Final = 600.0  # it may have to load all items of --init again


@contextmanager
def watching(cluster: "Cluster", layer: Layer, on_report: Callable[[Tree], None]) -> Iterator[None]:
    """Show a layer the requests and the reports of sandboxes."""
    cluster.layers.set(Place.CHAOS, layer)
    cluster.sandboxes.on_report.append(on_report)
    try:
        yield
    finally:
        cluster.sandboxes.on_report.remove(on_report)
        cluster.layers.set(Place.CHAOS, None)


class HiddenExecutions:
    """Call `prepare` and then `execute` for each execution, as long as `why_stopped` returns None.

    The time budget begins with this object. `snapshot` has the tables from before the `first` execution.
    """

    def __init__(
        self, command: Command, wishes: Wishes, first: Execution, snapshot: str, reports: Reports
    ) -> None:
        self.command = command
        self.first = first
        self.count = 0
        self.timeout_s = wishes.chaos_timeout or first.seconds * TIMEOUT_FACTOR + TIMEOUT_EXTRA_S
        self.failures = Failures(first)
        self.reports = reports
        self.possible_leaks: set[str] = set()
        """The notices of the pytest plugin that data of repeats may have left the process."""
        self._cluster = command.cluster
        self._count_max = wishes.chaos_runs
        self._deadline = self._cluster.clock.monotonic() + (wishes.chaos_budget or math.inf)
        self._snapshot = snapshot
        self._timeouts = 0

    @property
    def executions_left(self) -> int:
        return self._count_max - self.count

    @property
    def seconds_left(self) -> float:
        return self._deadline - self._cluster.clock.monotonic()

    def is_out_of_time(self) -> bool:
        return self.seconds_left <= 0

    def why_stopped(self) -> Reason | None:
        """Return why no further execution may begin, or None if one may."""
        if self.command.signal is not None:
            return Reason.INTERRUPTED
        if self.is_out_of_time():
            return Reason.BUDGET
        if self._timeouts >= TIMEOUTS_MAX:
            return Reason.TIMEOUT
        return None if self.executions_left > 0 else Reason.EXECUTIONS

    async def prepare(self, purpose: str) -> None:
        """Announce the next execution, and restore the tables. Raises `BadControlRequest`."""
        if self.first.status and not self.count:
            click.echo(
                "trinamo: the command has failed, so this run will fail; chaos still examines the passing tests (Ctrl-C ends it)",
                err=True,
            )
        self.count += 1
        click.echo(f"trinamo: chaos execution {self.count}: {purpose}", err=True)
        clock = self._cluster.clock
        with clock.cancel_scope(clock.monotonic() + RESTORE_WAIT_S) as limit:
            await self._restore()
        if limit.cancelled_caught:
            raise BadControlRequest(f"the cluster did not respond within {RESTORE_WAIT_S:.0f} seconds")

    async def execute(
        self,
        lists: Mapping[str, Collection[str]],
        environment: Mapping[str, str],
        read_status: Callable[[], Status | None],
        timeout_s: float,
    ) -> Execution:
        """Execute the command. Each of `lists` is a variable that names a JSON file with these tests.

        Another thread calls `read_status`. The budget does not end an execution, because tests must be able to clean up.
        """
        if self.command.signal is not None:  # it has come while the tables were restored
            return Execution(status=0, reports=(), output="", seconds=0.0, timed_out=False)
        with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as folder:
            variables = {**environment, **_written(Path(folder), lists)}
            # These variables keep the execution from adding to the CI job's outputs and to the coverage data.
            variables |= diverted(self.command.environment, Path(folder))
            self._cluster.local_handlers.is_muted = True
            try:
                with Progress(sys.stderr, read_status).shown():
                    execution = await self.command.execute(
                        environment=variables, capture=True, timeout_s=timeout_s
                    )
            finally:
                self.reports.restore()
        self._timeouts += execution.timed_out
        self.possible_leaks.update(possible_leaks_in(execution.output))
        return execution

    async def _restore(self) -> None:
        """Bring back the tables from before the first execution: from the snapshot, or else by loading `--init` again."""
        cluster = self._cluster
        with suppress(BadControlRequest):
            await cluster.reset(snapshot=self._snapshot)
            return
        await cluster.reset()  # the command has reset the cluster, which removes snapshots
        loader = InitialLoader(
            cluster.handle,
            cluster.clock,
            cluster.config.region,
            account=cluster.account,
            # As at the server's start, tables are also created in the accounts that their stacks name, unless requests go
            # to another endpoint.
            in_stack_accounts=not cluster.config.is_remote,
        )
        await loader.load(cluster.sandboxes.initial_tables)
        self._snapshot = await cluster.snapshots.take()


def _written(folder: Path, lists: Mapping[str, Collection[str]]) -> dict[str, str]:
    """Write each list of tests to a file. Return the variables with the paths of those files."""
    paths = {variable: folder / f"{variable.lower()}.json" for variable in lists}
    for variable, path in paths.items():
        path.write_text(json.dumps(sorted(lists[variable])), encoding="utf-8")
    return {variable: str(path) for variable, path in paths.items()}
