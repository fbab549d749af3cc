"""The tables that the callers of one account and Region see. Each listing asks here, so that none forgets the aliases."""

import re
from collections.abc import Container
from typing import Final

from trinamo.access.namespaces import Namespace
from trinamo.model.tables.specs import TableAddress, table_address

_TABLE_ARN: Final = re.compile(r"arn:aws[a-z-]*:dynamodb:[a-z0-9-]+:[0-9]{12}:table/[a-zA-Z0-9_.-]+")


class CallerTables:
    """Translates between a caller's table names and the catalog's addresses. It is valid until the `stored` tables change."""

    def __init__(
        self, namespace: Namespace, account: str | None, region: str | None, stored: Container[TableAddress]
    ) -> None:
        """None means any account or any Region. Without a Region, no alias applies."""
        located = namespace.locate(TableAddress(account or "", region or "", ""))
        self._account = None if account is None else located.account
        self._region = None if region is None else located.region
        self.aliases = {
            target: alias
            for alias, target in namespace.aliases.targets.items()
            if alias.region == region and account in (None, alias.account) and alias not in stored
        }
        """The caller's tables in other Regions, each with its alias."""

    def __repr__(self) -> str:
        return f"<CallerTables {self._account} {self._region} aliases={len(self.aliases)}>"

    def __contains__(self, table: TableAddress) -> bool:
        """Whether the caller's listings include this table of the catalog, with its backups, streams and settings."""
        is_own = self._account in (None, table.account) and self._region in (None, table.region)
        return is_own or table in self.aliases

    def target_of(self, name: str) -> TableAddress | None:
        """Return the table that one of the caller's names stands for, if that name is an alias."""
        return next((table for table, alias in self.aliases.items() if alias.name == name), None)

    def as_seen(self, table: TableAddress) -> TableAddress:
        """Return the address by which the caller knows a table of the catalog."""
        return self.aliases.get(table, table)

    def rewrite(self, text: str) -> str:
        """Return a description or a policy with the ARNs and names of aliases."""
        named: set[TableAddress] = set()

        def replace(found: re.Match[str]) -> str:
            table = table_address(found[0], "", "")
            named.add(table)
            return self.aliases[table].arn if table in self.aliases else found[0]

        text = _TABLE_ARN.sub(replace, text)
        for table in named & self.aliases.keys():
            text = text.replace(f'"TableName":"{table.name}"', f'"TableName":"{self.aliases[table].name}"')
        return text
