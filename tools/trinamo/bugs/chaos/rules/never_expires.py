"""Finds a write whose TTL is a string or is in milliseconds, so that DynamoDB never deletes the item.

The adviser has the same check, as its rule `never-expires`. The TTL attribute is that of the test's table, or else that of
the deployed table.
"""

from collections.abc import Iterator
from functools import partial
from typing import Final

from trinamo.bugs.chaos.experiments import Check, ExaminedCall, Experiment, Rule, Verdict
from trinamo.bugs.chaos.kinds import Explanation
from trinamo.bugs.chaos.records.facts import shortened, untyped
from trinamo.bugs.chaos.records.runs import Request
from trinamo.bugs.findings.ttl_values import ttl_mistake

NEVER_EXPIRES: Final = "never_expires"


def checks(call: ExaminedCall) -> Iterator[Check]:
    """Yield a check for each site that stores such a value. Later requests of a loop count too, since only some may have a TTL."""
    mistakes = ((write, _mistake(call, write)) for write in call.usual.requests if write.changes)
    for write, text in {write.site: (write, text) for write, text in mistakes if text}.values():
        yield Check(NEVER_EXPIRES, write, partial(_report, write, text))


def _mistake(call: ExaminedCall, write: Request) -> str | None:
    """Describe a wrong TTL in the first table of a request. A value that the item had before is not the write's mistake."""
    if write.schema is None or (name := call.suite.audit.expiry_of(write)) is None:
        return None
    for id_, (before, after) in write.changes.items():
        item = after.item or {}
        is_new = name in item and item[name] != (before.item or {}).get(name)
        if id_.table == write.accesses[0].table and is_new and (mistake := ttl_mistake(item[name])):
            return f"the TTL attribute {name} is {mistake}: {shortened(repr(untyped(item)[name]))}"
    return None


def _report(write: Request, text: str) -> Experiment:
    yield from ()  # the stored item is the evidence, so no run is needed
    return Verdict(write, text, confirmed=False)


RULE: Final = Rule(
    checks,
    {
        NEVER_EXPIRES: Explanation(
            "an item is meant to expire",
            "DynamoDB ignores a TTL that is a string, and reads a number as seconds. So it never deletes this item.",
            "Store the TTL attribute as a number of seconds since the Unix epoch.",
        )
    },
)
