"""The interface of exports, imports and bulk puts."""

from collections.abc import Callable, Sequence
from typing import Any, Protocol

from trinamo.gateway.database.tables import Table
from trinamo.model.backups.backups import Window
from trinamo.model.backups.jobs import Job, NewJob
from trinamo.model.tables.specs import TableAddress, TableSpec

PlanExport = Callable[[Table, Window | None], dict[str, Any]]
"""Checks an export of a table that can be read at the times of the window, which ends now. Returns the times for its
description. May raise `ApiError`."""


class Jobs(Protocol):
    """The jobs of all accounts and Regions.

    A request with the token of an earlier job returns that one. Any other is returned as it began. In settled mode the call
    waits a limited time for its end.
    """

    async def read(self, account: str, region: str, awaited: str | None = None) -> Sequence[Job]:
        """Return the jobs of the last 90 days, oldest first. In settled mode, wait a limited time for the ARN `awaited`."""
        ...

    async def begin_export(self, table: TableAddress, new: NewJob, plan: PlanExport) -> Job:
        """Begin an export. Raises `backed_up_table_not_found`."""
        ...

    async def begin_import(self, table: TableAddress, new: NewJob, spec: TableSpec) -> Job:
        """Begin an import into a new table."""
        ...

    async def begin_bulk_put(self, table: TableAddress, new: NewJob) -> Job:
        """Begin a bulk put."""
        ...

    async def cancel(self, account: str, region: str, arn: str) -> bool:
        """Make a bulk put CANCELLING. Returns False if it is not running."""
        ...
