"""The faults of Regions: which Regions are down, which cannot reach each other, and which lag."""

from collections.abc import Callable, Iterable, Mapping
from typing import Final

from trinamo.faults.fault import Fault
from trinamo.faults.verbs import Kind
from trinamo.model.regions.regions import is_journal, voters_of
from trinamo.model.tables.specs import TableAddress


class RegionFaults:
    """Answers questions about Regions. `faults` yields the active faults each time it is iterated."""

    def __init__(self, faults: Iterable[Fault]) -> None:
        self._faults = faults
        self._active: list[Fault] = []
        self.aliases_of: Callable[[TableAddress], Mapping[str, TableAddress]] = lambda _: {}
        """Returns the aliases of a global table, by the Regions that they lead to. A server with aliases replaces it."""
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

    def cut(self, one: str, other: str, table: TableAddress | None = None) -> Fault | None:
        """Return a fault because of which two Regions cannot reach each other. One that is in no group reaches all.

        A Region reaches the journal of a strong table while it reaches one of the journal's other Regions.
        If a Region of the `table` is in no group, it joins the group of its alias.
        """
        if is_journal(other) and not is_journal(one):
            return self.cut(other, one)
        if is_journal(one):
            cuts = [self.cut(voter, other) for voter in voters_of(one) if voter != other]
            return cuts[0] if all(cuts) else None
        for fault in self._active:
            groups = fault.fields.get("groups", ())
            ends = {self._grouped_as(region, groups, table) for region in (one, other)}
            are_apart = sum(not ends.isdisjoint(group) for group in groups) > 1
            if are_apart or fault.fields.get("region") in (one, other):
                return fault
        return None

    def _grouped_as(self, region: str, groups: Iterable[list[str]], table: TableAddress | None) -> str:
        if table is None or any(region in group for group in groups):
            return region
        alias = self.aliases_of(table).get(region)
        return region if alias is None else alias.region

    def lag(self, sender: TableAddress, receiver: str) -> Fault | None:
        """Return the fault that delays the writes of a table to another Region the most. The fault may name an alias.

        A journal sends the writes of all its Regions in one order, so they all lag if those of one do.
        """
        if not self._active:
            return None
        senders = [voter for voter in voters_of(sender.region) if voter != receiver]
        named = {"table": [sender.name], "from": senders, "to": [receiver]}
        for region, alias in self.aliases_of(sender).items():
            named["table"].append(alias.name)
            if region == sender.region:
                named["from"].append(alias.region)
            elif region == receiver:
                named["to"].append(alias.region)
        lags = [
            fault
            for fault in self._active
            if fault.name == "replica_lag"
            and all(
                field not in fault.fields or fault.fields[field] in values for field, values in named.items()
            )
        ]
        return max(lags, key=lambda fault: fault.fields["lag_ms"], default=None)

    def holds_back(self, sender: TableAddress, receiver: str) -> bool:
        """Whether a fault stops or delays such writes, so that nothing must wait for them."""
        return bool(
            self._active and (self.cut(sender.region, receiver, sender) or self.lag(sender, receiver))
        )


NO_REGION_FAULTS: Final = RegionFaults(())
