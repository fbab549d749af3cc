"""Which tool has which fault, for docs/reference/faults.md."""

from project.sources import ROOT
from trinamo.bugs.chaos.rules import KINDS
from trinamo.bugs.findings.names import event_names
from trinamo.faults.behaviors import RequestBehavior
from trinamo.faults.verbs import NETWORK_DELAY, VERBS
from trinamo.testing.simulation.options import _PARTS
from trinamo.testing.simulation.plans import FaultKind

SIMULATED = {
    "hold": (
        "The request arrives after other callers have written, or after `hold_s`.",
        "The writes that it waits for. Without a number, it waits for `hold_s`.",
    ),
    "delay": (
        "The request arrives after a random time of up to `hold_s`. Only random runs use this fault.",
        "Milliseconds",
    ),
    "timeout": (
        "A write arrives up to `hold_s` after botocore's read timeout, so its retry and later writes overtake it.",
        "The writes that overtake it",
    ),
    "late_response": (
        "The request takes effect at once, and its response is held.",
        "As for `hold`",
    ),
    "pause": (
        "The caller's threads, tasks and timeouts stop before it sends the request, or with `pause_after` in a replay token, before it gets the response.",
        "As for `hold`",
    ),
    "lost_answer": (
        "The write takes effect. The response is a 500 error, or the connection closes.",
        "500 for the error",
    ),
    "drop_reply": ("The write takes effect, and the connection closes.", "None"),
    "fail_before": ("The request gets a 500 error, and has no effect.", "As for `throttle`"),
    "delayed_retry": ("The response is lost, and the next request of the thread is held.", "As for `hold`"),
    "throttle": (
        "The request is throttled. A batch returns an unprocessed item, and a transaction is canceled.",
        "The attempts in a row. 10 outlasts the default retries of the SDKs.",
    ),
    "stale_reads": (
        "An eventually consistent read of a table or an index misses writes that callers made in the last second.",
        "The writes that it misses. Without a number, it misses all of them.",
    ),
    "transaction_conflict": (
        "The request waits up to two seconds for another request for its item. If either is a transaction, one is rejected.",
        "With 1, the other request is rejected.",
    ),
    "short_pages": (
        "A Query, Scan or SELECT ends its page early, unless it has a `Limit` of at most 100 and no filter.",
        "The items that it reads",
    ),
    "late_ttl": (
        "Callers see expired items for two more days, or until the test function sends a request.",
        "None",
    ),
    "kill": (
        "The caller dies with its threads. Its `finally` blocks can send no request.",
        "With 1, the request was sent, and arrives.",
    ),
    "crash": (
        "The leader crashes during the write, and returns after two seconds. The write can end in a 500 error.",
        "None",
    ),
    "partition": (
        "The leader is cut off during the write, and returns after two seconds. The write can end in a 500 error.",
        "None",
    ),
}
"""What each fault of `simulate` does, and what its number in a token means."""

_IN_SIMULATE = {"pause": " (pauses a caller, not a node)"}
"""For a fault of `simulate` that shares only its name with an injected one."""


def effects() -> dict[str, str]:
    """Return one sentence for every fault, except those that only `simulate` has."""
    found = {}
    for name in map(str, RequestBehavior):
        if name not in event_names("unprocessed"):
            event = KINDS[name].event
            found[name] = f"{event[0].upper()}{event[1:]}."
    return found | _injected()


def tools_with(fault: str) -> list[str]:
    names = set(event_names(fault))
    has = {
        "injection": fault in _injected(),
        "npm": f'add("{fault}"' in (ROOT / "client/javascript/src/faults.ts").read_text(),
        "`simulate`" + _IN_SIMULATE.get(fault, ""): fault in set(FaultKind),
        f"`simulate` (within `{_PARTS.get(fault)}`)": fault in _PARTS,
        "chaos": names <= set(KINDS),
        "random faults": names <= set(RequestBehavior),
    }
    return [tool for tool, holds in has.items() if holds]


def _injected() -> dict[str, str]:
    verbs = [verb for verb in VERBS.values() if verb.name != NETWORK_DELAY]
    return {verb.name: verb.summary for verb in verbs}
