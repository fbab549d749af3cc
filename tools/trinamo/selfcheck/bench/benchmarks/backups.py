"""What point-in-time recovery costs a PutItem, and what it takes to copy a table on disk by backup, restore, export and import.

1. While a copy is made, another connection asks for one item after the other. Its longest wait is measured.
2. The peak of the server's memory is reset before each copy. Each copy is counted and then deleted.
"""

import json
import random
import tempfile
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from functools import partial
from pathlib import Path
from threading import Event
from typing import Any, Final

import attrs
from rich.console import Console

from trinamo.selfcheck.bench.benchmarks import large
from trinamo.selfcheck.bench.harness import readings, systems
from trinamo.selfcheck.bench.harness.calls import Caller, calling
from trinamo.selfcheck.bench.harness.readings import TABLE, Speed, Work, checked
from trinamo.selfcheck.bench.harness.rounds import Measurement, Progress, wait_until_idle
from trinamo.selfcheck.bench.harness.systems import BenchmarkFailed, System
from trinamo.selfcheck.bench.report import plain_table

BUCKET: Final = "exports"
COPY: Final = "bench.copy"
CHANGED_SHARE: Final = 0.1  # of the items are put again after the moment that is restored
POLL_SECONDS: Final = 0.05
GET_PAUSE_SECONDS: Final = 0.005  # so that the other client takes little from the copy
SECONDS_OF_ITEM_MAX: Final = 0.01  # a copy that takes longer, and a minute more, has failed
_GET: Final = {"TableName": TABLE, "Key": {"sensor": {"S": "sensor-00000000"}, "slot": {"S": "00"}}}


@attrs.frozen
class Copy:
    """One way to copy the table."""

    name: str
    work: Work
    peak_memory_bytes: int
    longest_get_ms: float


@attrs.frozen
class Backups:
    """The results of a run."""

    items: int
    put_without_recovery: Speed
    put_with_recovery: Speed
    put_ratio: float
    """The rate with recovery divided by that without: the median over the rounds."""
    copies: list[Copy]


def measure(items: int, plan: large.Plan, progress: Progress) -> Backups:
    """Load a table, and measure it. Raises `BenchmarkFailed`."""
    items -= items % readings.PER_SENSOR
    with tempfile.TemporaryDirectory(prefix="trinamo-") as directory:
        Path(directory, "s3", BUCKET).mkdir(parents=True)
        flags = "--data", str(Path(directory, "data")), "--s3", str(Path(directory, "s3"))
        with systems.trinamo(*flags) as system, calling(system) as call:
            readings.open_table(system)
            large.load(system, 0, items, plan.connections, progress)
            progress("PutItem with and without PITR")
            put = partial(measure_puts, system, call, items, plan)
            pairs = [(put(recovery=True), put(recovery=False)) for _ in range(plan.rounds)]
            copies = list(_Copies(system, call, items, progress).measure(plan.connections))
    with_recovery, without = map(Speed.of, zip(*pairs, strict=True))
    return Backups(items, without, with_recovery, readings.ratio(pairs), copies)


def measure_puts(
    system: System, call: Caller, items: int, plan: large.Plan, *, recovery: bool
) -> Measurement:
    """Replace random items."""
    set_recovery(call, enabled=recovery)
    wait_until_idle(system)  # the versions of the last round are removed
    numbers = iter(partial(random.randrange, items), None)
    return checked(readings.send(system, "put", numbers, plan.connections, plan.seconds))


def set_recovery(call: Caller, *, enabled: bool) -> None:
    setting = {"PointInTimeRecoveryEnabled": enabled}
    call("UpdateContinuousBackups", {"TableName": TABLE, "PointInTimeRecoverySpecification": setting})


class _Copies:
    """Copies the loaded table. Each way returns the number of items in its result."""

    def __init__(self, system: System, call: Caller, items: int, progress: Progress) -> None:
        self._system = system
        self._call = call
        self._items = items
        self._progress = progress
        self._backup = self._export = ""

    def measure(self, connections: int) -> Iterator[Copy]:
        yield self._measure("backup", self._back_up)
        yield self._measure("restore from the backup", self._restore_backup)
        self._call("DeleteTable", {"TableName": COPY})
        self._call("DeleteBackup", {"BackupArn": self._backup})
        set_recovery(self._call, enabled=True)
        moment = time.time()
        readings.load(self._system, 0, int(CHANGED_SHARE * self._items), connections)
        yield self._measure("restore to a time", partial(self._restore_to, moment))
        self._call("DeleteTable", {"TableName": COPY})
        yield self._measure("export", self._export_table)
        yield self._measure("import", self._import_table)

    def _measure(self, name: str, copy: Callable[[], int]) -> Copy:
        system = self._system
        self._progress(f"{name} of {self._items:,} items")
        wait_until_idle(system)
        Path(f"/proc/{system.pid}/clear_refs").write_text("5", encoding="utf-8")  # proc(5): resets the peak
        with _getting(system) as waits:
            begin, before = time.perf_counter(), readings.server_seconds(system)
            count = copy()
            work = Work(count, time.perf_counter() - begin, readings.server_seconds(system) - before)
        if count != self._items:
            raise BenchmarkFailed(f"the {name} has {count:,} items instead of {self._items:,}")
        return Copy(name, work, large.peak_memory(system), max(waits) * 1000)

    def _back_up(self) -> int:
        request = {"TableName": TABLE, "BackupName": "bench"}
        self._backup = self._call("CreateBackup", request)["BackupDetails"]["BackupArn"]
        found = self._wait(
            "DescribeBackup", {"BackupArn": self._backup}, lambda each: each["BackupDetails"]["BackupStatus"]
        )
        return int(found["SourceTableDetails"]["ItemCount"])

    def _restore_backup(self) -> int:
        self._call("RestoreTableFromBackup", {"BackupArn": self._backup, "TargetTableName": COPY})
        return self._count_copy()

    def _restore_to(self, moment: float) -> int:
        request = {"SourceTableName": TABLE, "TargetTableName": COPY, "RestoreDateTime": moment}
        self._call("RestoreTableToPointInTime", request)
        return self._count_copy()

    def _export_table(self) -> int:
        table = self._call("DescribeTable", {"TableName": TABLE})["Table"]["TableArn"]
        begun = self._call("ExportTableToPointInTime", {"TableArn": table, "S3Bucket": BUCKET})
        self._export = begun["ExportDescription"]["ExportArn"]
        found = self._wait("DescribeExport", {"ExportArn": self._export}, lambda each: each["ExportStatus"])
        return int(found["ItemCount"])

    def _import_table(self) -> int:
        folder = f"AWSDynamoDB/{self._export.rpartition('/')[2]}/data/"
        request = {
            "S3BucketSource": {"S3Bucket": BUCKET, "S3KeyPrefix": folder},
            "InputFormat": "DYNAMODB_JSON",
            "InputCompressionType": "GZIP",
            "TableCreationParameters": {**readings.CREATE_TABLE, "TableName": COPY},
        }
        arn = self._call("ImportTable", request)["ImportTableDescription"]["ImportArn"]
        self._wait("DescribeImport", {"ImportArn": arn}, lambda each: each["ImportStatus"])
        return self._count_copy()

    def _count_copy(self) -> int:
        return int(
            self._wait("DescribeTable", {"TableName": COPY}, lambda each: each["TableStatus"])["ItemCount"]
        )

    def _wait(
        self, operation: str, request: dict[str, str], status_of: Callable[[Any], str]
    ) -> dict[str, Any]:
        """Return the description that an operation gives when the work is done."""
        deadline = time.monotonic() + 60 + SECONDS_OF_ITEM_MAX * self._items
        while True:
            [found] = self._call(operation, request).values()
            status = status_of(found)
            if status in ("ACTIVE", "AVAILABLE", "COMPLETED"):
                return dict(found)
            if status == "FAILED" or time.monotonic() > deadline:
                raise BenchmarkFailed(f"{operation} says {status}: {found.get('FailureMessage', 'no end')}")
            time.sleep(POLL_SECONDS)


@contextmanager
def _getting(system: System) -> Iterator[list[float]]:
    """Ask for an item again and again until the end of the block. Yields the seconds that each answer took."""
    waits: list[float] = []
    done = Event()

    def get() -> None:
        with calling(system) as call:
            while not waits or not done.wait(GET_PAUSE_SECONDS):
                begin = time.perf_counter()
                if "Item" not in call("GetItem", _GET):
                    raise BenchmarkFailed("an item is missing")
                waits.append(time.perf_counter() - begin)

    with ThreadPoolExecutor(1) as pool:
        getting = pool.submit(get)
        try:
            yield waits
        finally:
            done.set()
        getting.result()


def as_json(found: Backups) -> str:
    return json.dumps(attrs.asdict(found), indent=2)


def show(found: Backups, console: Console) -> None:
    puts = plain_table("PutItem and point-in-time recovery")
    puts.add_column("recovery")
    for name in ("requests/s", "ratio", "p99 ms", "CPU µs"):
        puts.add_column(name, justify="right")
    for name, speed, ratio in (
        ("off", found.put_without_recovery, 1),
        ("on", found.put_with_recovery, found.put_ratio),
    ):
        puts.add_row(
            name, f"{speed.rate:,.0f}", f"{ratio:.2f}", f"{speed.p99_ms:.2f}", f"{speed.server_us:,.0f}"
        )
    copies = plain_table(f"{found.items:,} small items, three replicas on disk")
    copies.add_column("copy")
    for name in ("seconds", "CPU µs/item", "peak memory", "longest GetItem ms"):
        copies.add_column(name, justify="right")
    for each in found.copies:
        copies.add_row(
            each.name,
            f"{each.work.seconds:,.1f}",
            f"{each.work.server_seconds / found.items * 1e6:,.0f}",
            large.megabytes(each.peak_memory_bytes),
            f"{each.longest_get_ms:.0f}",
        )
    console.print(puts, "", copies)
