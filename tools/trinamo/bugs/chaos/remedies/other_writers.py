"""Finds the plain writes that a transaction would conflict with, if a call followed its fix."""

import re
from collections.abc import Iterator, Mapping
from typing import Any, Final

from trinamo.access.statements import attributes_of
from trinamo.bugs.chaos.experiments import ExaminedCall
from trinamo.bugs.chaos.records.runs import Request
from trinamo.bugs.findings.model import Location

_TRANSACTIONS: Final = ("TransactWriteItems", "ExecuteTransaction")
_TYPE_PREFIX: Final = re.compile(r"[A-Za-z_]+[#:|]")


def plain_writers(call: ExaminedCall, request: Request) -> tuple[Location, ...]:
    """Return the lines of other calls that write, outside a transaction, items like those that this call writes.

    `request` is that of the finding, which the usual run may lack. Each test has its own keys, so equal keys are too much
    to ask.
    """
    own = [request, *call.usual.requests]
    sites = {each.site for each in own}
    keys = [(id_.table.name, after.key) for each in own for id_, (_, after) in each.changes.items()]
    lines = (
        write.site.lines[0]
        for write in call.suite.writers.writes()
        if write.site.lines and write.site not in sites and write.operation not in _TRANSACTIONS
        if any(table == name and _is_like(key, item) for name, item in _written(write) for table, key in keys)
    )
    return tuple(dict.fromkeys(line for line in lines if not line.in_test))


def _written(write: Request) -> Iterator[tuple[str, Mapping[str, Any]]]:
    return ((part.table.name, attributes_of(part)) for part in write.accesses if part.writes and part.table)


def _is_like(key: Mapping[str, Any], item: Mapping[str, Any]) -> bool:
    """Whether two keys name the same type of item. In a shared table, a prefix such as `USER#` tells the types apart."""
    return all(name in item and _prefix(value) == _prefix(item[name]) for name, value in key.items())


def _prefix(value: Mapping[str, Any]) -> str:
    found = _TYPE_PREFIX.match(str(value.get("S", "")))
    return found[0] if found else ""
