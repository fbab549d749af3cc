"""Second addresses of tables: clients without a Region reach the tables of `--init` through us-east-1.

1. An alias only applies while the catalog has no table at its own address, such as a replica.
2. It is in force for the account of `--init`, and for sandboxes. Other accounts have their own tables in us-east-1.
3. A client sees its own Region and table name in responses, so the ARNs that it sends back and its policies still match.
"""

from collections.abc import Container, Iterable, Mapping
from typing import NamedTuple

from trinamo.model.tables.specs import TableAddress


class Alias(NamedTuple):
    """The `name` in us-east-1 stands for the `table` in `region`. The names differ if a template derives them from the Region."""

    name: str
    region: str
    table: str


class Aliases:
    """The aliases of one process."""

    def __init__(self) -> None:
        self.declared: Mapping[str, Alias] = {}
        """By name. It leaves out those whose address has a table of its own in the data directory."""
        self.targets: dict[TableAddress, TableAddress] = {}
        """The table that each alias in force stands for."""
        self.allow_deletion = False
        """Whether DeleteTable works through an alias, because the cluster has only the data of tests."""

    def __repr__(self) -> str:
        return f"<Aliases {len(self.targets)}>"

    @property
    def of_sandboxes(self) -> dict[str, Alias]:
        """A sandbox tracks its tables by their names, so its aliases cannot have other names."""
        return {name: alias for name, alias in self.declared.items() if alias.table == name}

    def add(self, account: str, region: str, aliases: Iterable[Alias]) -> None:
        """Put aliases in force for the clients of an account in a Region."""
        for alias in aliases:
            if alias.region != region:
                target = TableAddress(account, alias.region, alias.table)
                self.targets[TableAddress(account, region, alias.name)] = target

    def remove(self, account: str, region: str | None = None) -> None:
        """End the aliases of an account, or only those in one Region."""
        self.targets = {
            alias: target
            for alias, target in self.targets.items()
            if alias.account != account or region not in (None, alias.region)
        }

    def resolve(self, address: TableAddress, stored: Container[TableAddress]) -> TableAddress:
        """Return the table that an address means, given the addresses of the `stored` tables."""
        target = self.targets.get(address)
        return address if target is None or address in stored else target

    def in_force(self, stored: Container[TableAddress]) -> dict[TableAddress, TableAddress]:
        """Return the tables that have an alias now, each with that alias."""
        return {target: alias for alias, target in self.targets.items() if alias not in stored}

    def of_global_table(
        self, member: TableAddress, stored: Container[TableAddress]
    ) -> dict[str, TableAddress]:
        """Return the aliases of a table and its replicas, by the Regions that they lead to.

        It leaves out an alias in whose Region the table has a replica, even under another name.
        """
        return {
            target.region: alias
            for alias, target in self.targets.items()
            if (target.account, target.name) == (member.account, member.name)
            if alias not in stored and target._replace(region=alias.region) not in stored
        }
