"""The exports, imports and bulk puts of each account and Region, in the system partition.

    "z" account "/" region    JobList

Every change is a compare-and-swap of the whole list, which is small.
"""

from collections.abc import Callable, Container, Sequence
from typing import Final

import attrs

from trinamo.cluster.catalog import Catalog, CatalogChange, Tables
from trinamo.cluster.records import SYSTEM_EPOCH, Counters, decode_record, encode_record
from trinamo.cluster.router import Router
from trinamo.model.backups.jobs import Job
from trinamo.partition.messages.requests import CompareAndSwap, Get, Read
from trinamo.partition.reads.reads import ROWS_PER_SLICE
from trinamo.partition.state.stored import item_of
from trinamo.wire import Message

_PREFIX: Final = b"z"
_END: Final = b"{"

DecideJobs = Callable[[Counters, Tables, Sequence[Job]], tuple[CatalogChange, Sequence[Job]] | None]


@attrs.frozen
class JobList(Message):
    """The exports and imports of one account and Region, in the order in which they began."""

    WIRE = "catalog.transfers"
    jobs: tuple[Job, ...]


class JobLedger:
    """Reads and changes the lists of exports and imports. All methods raise operating errors."""

    def __init__(self, router: Router) -> None:
        self._router = router

    def __repr__(self) -> str:
        return f"<JobLedger {self._router!r}>"

    async def read(self, account: str, region: str) -> Sequence[Job]:
        """Return the exports and imports of an account and Region."""
        found = await self._router.call(
            self._router.system_route, Get(SYSTEM_EPOCH, (_key(account, region),))
        )
        return _jobs(found.values[0])

    async def read_account(self, account: str) -> dict[str, Sequence[Job]]:
        """Return the exports and imports of an account, by Region."""
        start = prefix = _key(account, "")
        found: dict[str, Sequence[Job]] = {}
        while True:
            read = Read(SYSTEM_EPOCH, start, prefix + b"\xff", ROWS_PER_SLICE, 1 << 20)
            answer = await self._router.call(self._router.system_route, read)
            found |= {key.removeprefix(prefix).decode(): _jobs(value) for key, value in answer.rows}
            if answer.done:
                return found
            start = answer.rows[-1][0] + b"\x00"

    async def change(
        self, account: str, region: str, change: Callable[[Sequence[Job]], tuple[Job, ...]]
    ) -> Sequence[Job]:
        """Replace a list by the result of `change`, and return it. `change` may be called several times."""
        key = _key(account, region)
        while True:
            found = await self._router.call(self._router.system_route, Get(SYSTEM_EPOCH, (key,)))
            value = found.values[0]
            changed = change(_jobs(value))
            swap = CompareAndSwap(
                SYSTEM_EPOCH,
                ((key, None if value is None else item_of(value)),),
                ((key, encode_record(JobList(changed))),),
            )
            if (await self._router.call(self._router.system_route, swap)).done:
                return changed

    async def commit(self, catalog: Catalog, account: str, region: str, decide: DecideJobs) -> Sequence[Job]:
        """Change a list and the catalog in one log entry, and return the list. Otherwise this is as `Catalog.change`."""
        while (jobs := await self._try_commit(catalog, _key(account, region), decide)) is None:
            pass
        return jobs

    async def _try_commit(self, catalog: Catalog, key: bytes, decide: DecideJobs) -> Sequence[Job] | None:
        value = (await self._router.call(self._router.system_route, Get(SYSTEM_EPOCH, (key,)))).values[0]
        jobs, attempts = _jobs(value), 0

        def decide_once(counters: Counters, tables: Tables) -> CatalogChange | None:
            nonlocal jobs, attempts
            attempts += 1
            decided = decide(counters, tables, jobs) if attempts == 1 else None  # later the list may be old
            if decided is None:
                return None
            change, jobs = decided
            old = None if value is None else item_of(value)
            return change._replace(row=(key, old, encode_record(JobList(tuple(jobs)))))

        await catalog.change(decide_once)
        return jobs if attempts == 1 else None

    async def clear(
        self, account: str | None, region: str | None, kept_accounts: Container[str] = ()
    ) -> None:
        """Remove all lists, or those of an account and Region. The lists of `kept_accounts` stay."""
        start = _PREFIX
        while True:
            answer = await self._router.call(
                self._router.system_route, Read(SYSTEM_EPOCH, start, _END, ROWS_PER_SLICE, 1 << 20)
            )
            chosen = [
                (key, item_of(value))
                for key, value in answer.rows
                if _is_of(key, account, region, kept_accounts)
            ]
            if chosen:
                writes = tuple((key, None) for key, _ in chosen)
                swap = CompareAndSwap(SYSTEM_EPOCH, tuple(chosen), writes)
                if not (await self._router.call(self._router.system_route, swap)).done:
                    continue  # one of them has changed
            if answer.done:
                return
            start = answer.rows[-1][0] + b"\x00"


def _is_of(key: bytes, account: str | None, region: str | None, kept_accounts: Container[str]) -> bool:
    owner = key.removeprefix(_PREFIX).decode().split("/")
    return account in (None, owner[0]) and region in (None, owner[1]) and owner[0] not in kept_accounts


def _jobs(value: bytes | None) -> Sequence[Job]:
    if value is None:
        return ()
    record = decode_record(item_of(value))
    assert isinstance(record, JobList)
    return record.jobs


def _key(account: str, region: str) -> bytes:
    return _PREFIX + f"{account}/{region}".encode()
