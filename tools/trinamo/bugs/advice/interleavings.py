"""The steps in which two callers turn a race that the adviser suspects into a wrong result.

Caller A sends the requests that were observed. Caller B is a second run of the same code.
"""

from typing import Any, NamedTuple

from trinamo.bugs.findings.senders import Sender


class Sent(NamedTuple):
    """One of the two requests of a race."""

    operation: str
    sender: Sender


class RaceStep(NamedTuple):
    caller: str
    sent: Sent
    what: str

    def tree(self) -> dict[str, Any]:
        """Return the fields of a `trinamo.bugs.findings.model.Step`, and the id of the `request` if it was observed."""
        operation, sender = self.sent
        return {
            "caller": self.caller,
            "text": f"{operation} {self.what}",
            "location": sender.lines[0].tree() if sender.lines else None,
            "request": sender.request.id if self.caller == "A" and sender.request else None,
        }


def lost_update(read: Sent, write: Sent, key: str, *, exists: bool) -> tuple[RaceStep, ...]:
    return (
        RaceStep("A", read, f"reads the item with {key}" if exists else f"finds no item with {key}"),
        RaceStep("B", read, "reads the same values" if exists else "finds no item either"),
        RaceStep("A", write, "changes the item" if exists else "creates the item"),
        RaceStep("B", write, "writes the item too, unaware of caller A's write"),
    )


def outdated_check(check: Sent, write: Sent, key: str) -> tuple[RaceStep, ...]:
    return (
        RaceStep("A", check, "checks which items exist"),
        RaceStep("B", check, "finds the same items"),
        RaceStep("A", write, f"writes {key}"),
        RaceStep("B", write, "writes too, although its check is out of date"),
    )


def lagging_index(check: Sent, write: Sent, key: str, index: str) -> tuple[RaceStep, ...]:
    return (
        RaceStep("A", check, f"checks the GSI {index}"),
        RaceStep("A", write, f"writes {key}"),
        RaceStep("B", check, "misses that item, because the GSI lags behind the table"),
        RaceStep("B", write, "writes an item that the check should have prevented"),
    )
