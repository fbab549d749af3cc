"""The faults of Regions: which Regions are down, which cannot reach each other, and which lag."""

from collections.abc import Iterable
from typing import Final

from trinamo.faults.fault import Fault
from trinamo.faults.verbs import Kind
from trinamo.model.regions.regions import is_journal, voters_of


class RegionFaults:
    """Answers questions about Regions. `faults` yields the active faults each time it is iterated."""

    def __init__(self, faults: Iterable[Fault]) -> None:
        self._faults = faults
        self._active: list[Fault] = []
        self.update()

    def __repr__(self) -> str:
        return f"<RegionFaults {self._active}>"

    def update(self) -> None:
        """Read the active faults again."""
        self._active = [fault for fault in self._faults if fault.verb.kind is Kind.REGION]

    @property
    def down(self) -> list[str]:
        """The Regions that have an outage, in alphabetical order."""
        return sorted({fault.fields["region"] for fault in self._active if fault.name == "region_outage"})

    @property
    def groups(self) -> list[list[list[str]]]:
        """The groups of each fault that partitions Regions."""
        return [fault.fields["groups"] for fault in self._active if fault.name == "partition_regions"]

    def outage(self, region: str) -> Fault | None:
        """Return the outage of a Region."""
        return next((fault for fault in self._active if fault.fields.get("region") == region), None)

    def cut(self, one: str, other: str) -> Fault | None:
        """Return a fault because of which two Regions cannot reach each other. One that is in no group reaches all.

        A Region reaches the journal of a strong table while it reaches one of the journal's other Regions.
        """
        if is_journal(other) and not is_journal(one):
            return self.cut(other, one)
        if is_journal(one):
            cuts = [self.cut(voter, other) for voter in voters_of(one) if voter != other]
            return cuts[0] if all(cuts) else None
        for fault in self._active:
            groups = [group for group in fault.fields.get("groups", ()) if one in group or other in group]
            if len(groups) > 1 or fault.fields.get("region") in (one, other):
                return fault
        return None

    def lag(self, table: str, sender: str, receiver: str) -> Fault | None:
        """Return the fault that delays the writes of a table from one Region to another the most.

        A journal sends the writes of all its Regions in one order, so they all lag if those of one do.
        """
        senders = [voter for voter in voters_of(sender) if voter != receiver]
        named = {"table": [table], "from": senders, "to": [receiver]}
        lags = [
            fault
            for fault in self._active
            if fault.name == "replication_lag"
            and all(
                field not in fault.fields or fault.fields[field] in values for field, values in named.items()
            )
        ]
        return max(lags, key=lambda fault: fault.fields["lag_ms"], default=None)

    def holds_back(self, table: str, sender: str, receiver: str) -> bool:
        """Whether a fault stops or delays such writes, so that nothing must wait for them."""
        return bool(self._active and (self.cut(sender, receiver) or self.lag(table, sender, receiver)))


NO_REGION_FAULTS: Final = RegionFaults(())
