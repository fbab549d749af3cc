"""The interface of transactions: several writes or reads that take effect at one moment, or not at all."""

from collections.abc import Sequence
from typing import NamedTuple, Protocol

from trinamo.base import immutable
from trinamo.expressions import CheckedExpression
from trinamo.gateway.database.items import Delete, Put, StoredItem, Update, Written
from trinamo.gateway.database.tables import Table
from trinamo.model.requests.errors import ApiError
from trinamo.model.requests.token_content import TokenContent


@immutable
class Check:
    """Check a condition on the item under a key, without changing it."""

    key: bytes
    condition: CheckedExpression
    return_old: bool = False


class Action(NamedTuple):
    """One action of a transaction. No two actions of a transaction have the same table and key."""

    table: Table
    write: Put | Delete | Update | Check


class Token(NamedTuple):
    """A client's token. Its text identifies a transaction within an account and Region."""

    account: str
    region: str
    text: str
    content: TokenContent


@immutable
class Transacted:
    """The outcome of a transaction that writes.

    `results` has one element for each action, in order: the result of the write, or the error that prevents it. If the
    transaction was not `committed`, it had no effect, and at least one result is an error or has a false `condition_met`.

    If it was `repeated`, an earlier call with the same token has committed it, or an attempt whose answer was lost. Then the
    results have only the sizes.
    """

    committed: bool
    results: Sequence[Written | ApiError]
    repeated: bool = False


class Transactions(Protocol):
    """Transactions on the items of all tables."""

    async def write(self, actions: Sequence[Action | ApiError], token: Token | None) -> Transacted:
        """Perform all actions, or none of them.

        An action that the operation has found to be impossible is given as its error. Then nothing is written, but the
        conditions of all other actions are evaluated, so that the answer has every reason.

        Raises `ApiError`: if another transaction with this token is in progress or had other actions; if the items
        together are too large; and if the outcome is unknown.
        """
        ...

    async def read(self, items: Sequence[tuple[Table, bytes]]) -> Sequence[StoredItem | ApiError | None]:
        """Read items as they were at one moment. The result is an error for each item that a transaction is writing."""
        ...
