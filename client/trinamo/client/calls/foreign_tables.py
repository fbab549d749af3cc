"""Decides whether the table of another client is the table that a transaction's own client would reach.

Equal addresses need no request. Different ones may still lead to one database, such as two nodes of a cluster, or its
HTTP and TCP ports. So both clients describe the table, once.
"""

from typing import Any, Final

import attrs

from trinamo.client.calls.caller import Caller
from trinamo.client.codec import losses
from trinamo.client.errors import ClientError, ResourceNotFound

_IDENTIFYING: Final = ("TableArn", "TableId", "CreationDateTime")
_CONFIRMED_MAX: Final = 1_024


async def check_same_table(client: Caller, owner: Caller, table: str) -> None:
    """Raise `ValueError` if `client` would reach another table by this name than its `owner` does."""
    ours, theirs = getattr(client, "_address", None), getattr(owner, "_address", None)
    if ours is None or theirs is None or ours == theirs or (theirs, table) in client._confirmed_tables:
        return
    error = ValueError(
        f"the table {table} belongs to a client of {theirs}, and is another table for this transaction's client of"
        f" {ours}. Nothing was written. Take the table and the transaction from one client"
    )
    if (
        owner._has_ended
    ):  # the program cannot mean that client, so the table gives only its name and converters
        _report_unconfirmed(table, "its client is closed")
        return
    if ours.is_cluster and theirs.is_cluster and ours.target != theirs.target:
        raise error  # with one seed and a frozen clock, their tables have equal descriptions
    try:
        is_same = await _identity(client, table) == await _identity(owner, table)
    except ClientError as failure:
        if attrs.evolve(theirs, caller=ours.caller) != ours:
            raise ValueError(
                f"the table {table} belongs to a client of {theirs}, but this transaction goes to {ours}, and"
                " DescribeTable failed. Nothing was written. Take the table and the transaction from one client"
            ) from failure
        _report_unconfirmed(table, "its client has other credentials")
    else:
        if not is_same:
            raise error
    known = client._confirmed_tables
    client._confirmed_tables = (known if len(known) < _CONFIRMED_MAX else frozenset()) | {(theirs, table)}


async def _identity(client: Caller, table: str) -> list[Any] | None:
    try:
        description = (await client.call("DescribeTable", {"TableName": table}))["Table"]
    except ResourceNotFound:
        return None
    return [description.get(member) for member in _IDENTIFYING]


def _report_unconfirmed(table: str, reason: str) -> None:
    losses.report_at_caller(
        f"A transaction uses the table {table} of its own client, which may not be the given table: {reason}."
        " Take the table and the transaction from one client."
    )
