"""The faults that make reads see old data: `index_lag` delays global indexes, `stale_reads` needs a history of versions."""

from collections.abc import Iterable
from typing import Final

from trinamo.faults import Fault, Kind
from trinamo.faults.regions import RegionFaults
from trinamo.faults.selection import selects_index
from trinamo.model.tables.specs import TableAddress


class LagFaults:
    """Returns the injected lags of a node. `faults` yields the active faults each time it is iterated."""

    def __init__(self, faults: Iterable[Fault]) -> None:
        self._faults = faults
        self.regions = RegionFaults(faults)

    def __repr__(self) -> str:
        return f"<LagFaults {self._faults!r}>"

    @property
    def history_s(self) -> float:
        """How many seconds replicas must keep replaced values for stale reads."""
        return max((_lag_s(fault) for fault in self._faults if fault.name == "stale_reads"), default=0.0)

    def delays_index(self, table: TableAddress, index: str) -> bool:
        """Whether a fault delays a global index, so that reads must not wait for it."""
        return bool(self._selecting(table, index))

    def index_lag_s(self, table: TableAddress, index: str) -> float:
        """Return by how many seconds the next changes of a global index are delayed."""
        return max((_lag_s(fault) for fault in self._selecting(table, index) if fault.fires()), default=0.0)

    def _selecting(self, table: TableAddress, index: str) -> list[Fault]:
        return [
            fault
            for fault in self._faults
            if fault.verb.kind is Kind.INDEX and selects_index(fault.fields, table, index)
        ]


NO_LAGS: Final = LagFaults(())


def _lag_s(fault: Fault) -> float:
    lag_ms: float = fault.fields["lag_ms"]
    return lag_ms / 1000
