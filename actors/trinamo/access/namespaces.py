"""Which table an address means. Authorization and the catalog both ask here, so a policy is evaluated for the table that is used.

`table_address` turns a name or an ARN into an address. A `Namespace` says which of these addresses are the same table.

A sandbox is an account that keeps its own tables even where all other accounts share theirs.

The Region and the account are part of a table's address, and every layer behind the catalog uses the table's id instead.
The Region comes from the request's signature. Authorization and the operations find a caller and its table with the same
functions: `Keyring.identify`, `table_address` and `Namespace.locate`.
"""

from typing import Final, NamedTuple

from trinamo.access.aliases import Aliases
from trinamo.model.tables.specs import TableAddress

SANDBOX_PREFIX: Final = (
    "000735"  # tests that invent accounts use small numbers, or 12 digits without a leading zero
)


class SandboxAccounts:
    """The accounts that a process knows as sandboxes, also ended ones. An ordinary account may have the same prefix."""

    def __init__(self) -> None:
        self.known: set[str] = set()

    def __repr__(self) -> str:
        return f"<SandboxAccounts {len(self.known)}>"


class Namespace(NamedTuple):
    """With an `account`, all accounts have the tables of that one. With a `region`, all Regions have the tables of that one."""

    account: str | None = None
    region: str | None = None
    sandboxes: SandboxAccounts = SandboxAccounts()  # nobody adds to the default
    aliases: Aliases = Aliases()
    """`locate` does not apply them, so that a policy is evaluated for the ARN that its client knows."""

    def is_sandbox(self, account: str) -> bool:
        return account in self.sandboxes.known

    def locate(self, address: TableAddress) -> TableAddress:
        """Return the address of a table in the catalog."""
        if self.account is None and self.region is None:
            return address
        account = (
            address.account if self.account is None or self.is_sandbox(address.account) else self.account
        )
        return TableAddress(account, self.region or address.region, address.name)

    def locate_scope(self, account: str | None, region: str | None) -> tuple[str | None, str | None]:
        """Return where the catalog has the tables that an account sees in a Region. None means any."""
        stored = self.locate(TableAddress(account or "", region or "", ""))
        return account and stored.account, region and stored.region

    def of(self, account: str) -> Namespace:
        """Return the namespace as a caller's policies see it. In a sandbox, the ARN in a policy may have any account."""
        return self._replace(account=account) if self.is_sandbox(account) else self

    def seen_from(self, region: str) -> Namespace:
        """Return the namespace as the callers of a Region see it: tables that all Regions share are in theirs."""
        return self if self.region is None else self._replace(region=region)


SEPARATE: Final = Namespace()
"""As on AWS, each account has its own tables in each Region."""
