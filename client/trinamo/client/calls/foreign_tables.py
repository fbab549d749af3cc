"""Decides whether the table of another client is the table that a transaction's own client would reach.

Equal addresses need no request. Different ones may still lead to one database, such as two nodes of a cluster, or its
HTTP and TCP ports. So both clients describe the table, once. Its ARN, ID and creation time must agree, as they also
do for a copy of a data directory.
"""

from typing import Any, Final

from trinamo.client.calls.caller import Caller
from trinamo.client.errors import ClientError, ResourceNotFound

_IDENTIFYING: Final = ("TableArn", "TableId", "CreationDateTime")
_CONFIRMED_MAX: Final = 1_024


async def check_same_table(client: Caller, owner: Caller, table: str) -> None:
    """Raise `ValueError` unless `client` certainly reaches the same table by this name as its `owner` does."""
    ours, theirs = getattr(client, "_address", None), getattr(owner, "_address", None)
    if ours is None or theirs is None or ours == theirs or (theirs, table) in client._confirmed_tables:
        return

    def rejection(reason: str) -> ValueError:
        other = f"a client of {theirs}" + (" with other credentials" if ours.caller != theirs.caller else "")
        return ValueError(
            f"the table {table} belongs to {other}, but this transaction goes to {ours}, and {reason}."
            " Nothing was written. Take the table and the transaction from one client, or pass the table's name"
        )

    if owner._has_ended:
        raise rejection("the table's client is closed")
    # With one seed and a frozen clock, the tables of two clusters have equal descriptions.
    is_same = not (ours.is_cluster and theirs.is_cluster and ours.target != theirs.target)
    try:
        is_same = is_same and await _identity(client, table) == await _identity(owner, table)
    except ClientError as failure:
        raise rejection("DescribeTable failed") from failure
    if not is_same:
        raise rejection("would reach another table")
    known = client._confirmed_tables
    client._confirmed_tables = (known if len(known) < _CONFIRMED_MAX else frozenset()) | {(theirs, table)}


async def _identity(client: Caller, table: str) -> list[Any] | None:
    try:
        description = (await client.call("DescribeTable", {"TableName": table}))["Table"]
    except ResourceNotFound:
        return None
    return [description.get(member) for member in _IDENTIFYING]
