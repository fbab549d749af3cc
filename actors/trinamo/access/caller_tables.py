"""The tables that the callers of one account and Region see. Each listing asks here, so that none forgets the aliases."""

from collections.abc import Container

from trinamo.access.namespaces import Namespace
from trinamo.model.tables.specs import TableAddress


class CallerTables:
    """Translates between a caller's table names and the catalog's addresses. It is valid until the `stored` tables change."""

    def __init__(
        self, namespace: Namespace, account: str, region: str, stored: Container[TableAddress]
    ) -> None:
        self.owner = namespace.locate(TableAddress(account, region, ""))[:2]
        """The account and Region in which the catalog has the caller's own tables."""
        self.aliases = namespace.aliases.seen_in(account, region, stored)
        """The caller's tables in other Regions, each with its alias."""

    def __repr__(self) -> str:
        return f"<CallerTables {self.owner} aliases={len(self.aliases)}>"

    def __contains__(self, table: TableAddress) -> bool:
        """Whether the caller's listings include this table of the catalog, with its backups, streams and settings."""
        return table[:2] == self.owner or table in self.aliases

    def resolve(self, name: str) -> TableAddress:
        """Return the catalog's address for one of the caller's table names."""
        aliased = (table for table, alias in self.aliases.items() if alias.name == name)
        return next(aliased, TableAddress(*self.owner, name))

    def as_seen(self, table: TableAddress) -> TableAddress:
        """Return the address by which the caller knows a table of the catalog."""
        return self.aliases.get(table, table)
