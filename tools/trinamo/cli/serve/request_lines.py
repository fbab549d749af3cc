"""`trinamo dev --log requests`: a line for each request of the API, and a summary at the end."""

from collections.abc import Callable
from typing import Final

import attrs

from trinamo.base.text import printable
from trinamo.gateway.http.request_log import Failure, Subject
from trinamo.model.requests.operations import SERVICES

_OTHERS: Final = "others"  # names that are no operations, of which a client may send any number


@attrs.define
class _Total:
    """The requests of one operation."""

    requests: int = 0
    errors: int = 0
    seconds: float = 0.0
    longest_s: float = 0.0


class RequestLines:
    """Writes a line for each request: operation, table, status, duration, the text of an error, and notes."""

    def __init__(self, write: Callable[[str], None]) -> None:
        self._write = write
        self._totals: dict[str, _Total] = {}

    def add(
        self, subject: Subject, seconds: float, failure: Failure | None, notes: tuple[str, ...] = ()
    ) -> None:
        """Write the line of a request that has ended."""
        total = self._totals.setdefault(
            subject.operation if subject.operation in SERVICES else _OTHERS, _Total()
        )
        total.requests += 1
        total.errors += failure is not None
        total.seconds += seconds
        total.longest_s = max(total.longest_s, seconds)
        status = 200 if failure is None else failure.status
        line = f"{subject.operation:18} {subject.table or '-':20} {status:3} {seconds * 1000:8.1f} ms"
        line = "  ".join((line, *notes))  # before an error, whose text may be long
        if failure is not None:
            line += f"  {failure.error}" + (f": {failure.message}" if failure.message else "")
        self._write(printable(line) + "\n")

    def write_summary(self) -> None:
        """Write the numbers of requests and errors, and the durations, of each operation."""
        if not self._totals:
            return
        self._write(f"\n{'operation':18} {'requests':>10} {'errors':>8} {'mean ms':>9} {'longest ms':>11}\n")
        for operation, total in sorted(self._totals.items()):
            mean = total.seconds / total.requests * 1000
            self._write(
                f"{operation:18} {total.requests:10,} {total.errors:8,} {mean:9.1f} {total.longest_s * 1000:11.1f}\n"
            )
