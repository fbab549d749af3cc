"""The writes that lost a conflict between Regions, for all kinds of clusters."""

from collections.abc import Mapping
from typing import Any, Final

from trinamo.partition.state.replication import LOST_KEPT

LISTED_MAX: Final = LOST_KEPT


def lost_writes_in(shown: Mapping[str, Any], table: str) -> list[dict[str, Any]]:
    """Return the lost writes in an answer of `GET /_trinamo/regions` for one table.

    Raises `ValueError` where an empty list would let a test pass for the wrong reason.
    """
    if shown["shared"]:
        raise ValueError("no write can be lost while all Regions share their tables: see regions=True")
    if not shown["tables"]:
        raise ValueError(f"there is no global table {table}")
    if not all(each["complete"] for each in shown["tables"]):
        raise ValueError(f"a partition of {table} does not answer, so not all lost writes are known")
    return [write for each in shown["tables"] for write in each["last_lost_writes"]]
