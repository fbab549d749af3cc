"""Plays caller B in a rerun of a whole test: it sends the requests of the same call from an earlier run of the test.

Suppose that the test creates a user with a random ID, and the call stores an order with another random ID. The recorded
requests have the user's ID from the earlier run, so B must translate it to the present one. The order's ID stays as
recorded, since a real second caller would have generated its own.

A replay cannot react to a response. So the run is abandoned as soon as B gets a response on which real code might act
differently.
"""

import re
from collections.abc import Sequence
from typing import Any, Final

import attrs

from trinamo.bugs.chaos.records.reasons import Reason
from trinamo.bugs.chaos.records.runs import Request, Run, items_written
from trinamo.gateway.http.protocol import ApiRequest, Handle
from trinamo.server.repeats.performer import Performer

_SEPARATOR: Final = re.compile(r"""([#|/@ '"])""")
"""Splits a composite string, such as `USER#id`, into parts that are translated one by one."""
_UNIQUE_LENGTH_MIN: Final = 6  # a shorter number may recur with another meaning


class Replay:
    """The recorded `requests` of one call. B has the credentials of `sent`, which is a request of A."""

    def __init__(self, handle: Handle, sent: ApiRequest, requests: Sequence[Request]) -> None:
        self.requests = requests
        self._handle = handle
        self._sent = sent
        self._names: dict[str, str] = {}
        """The present string for each string of the earlier run."""

    def learn(self, old: Any, new: Any, length_min: int = 1) -> None:
        """Note the strings that differ between two trees of the same form, and their differing parts, as in `USER#id`.

        `old` is from the earlier run, and `new` from this one. Strings shorter than `length_min` are not
        translated.
        """
        if isinstance(old, dict) and isinstance(new, dict):
            for name, old_value in old.items():
                # An SDK may number and order the placeholders differently in each run.
                if not str(name).endswith(("Expression", "ExpressionAttributeNames")):
                    self.learn(
                        old_value,
                        new.get(self._names.get(name, name)),
                        _UNIQUE_LENGTH_MIN if name == "N" else length_min,
                    )
        elif isinstance(old, list) and isinstance(new, list):
            for each in zip(old, new, strict=False):
                self.learn(*each, length_min)
        elif isinstance(old, str) and isinstance(new, str):
            for was, now in [(old, new), *zip(_SEPARATOR.split(old), _SEPARATOR.split(new), strict=False)]:
                if len(was) >= length_min:
                    # The first translation of a string stays, also if it maps the string to itself.
                    self._names.setdefault(was, now)

    async def play(self, performer: Performer) -> None:
        """Send the requests as caller B. Abandon the run if a real caller might have gone another way."""
        run = performer.run
        run.simulates_b = True  # this B takes no lock outside DynamoDB, which the rules allow for
        for recorded in self.requests:
            parameters, table = self._translated(recorded.parameters), recorded.accesses[0].table
            # DynamoDB would take a transaction with a known token for a retry, and not perform it.
            parameters.pop("ClientRequestToken", None)
            region = table.region if table else self._sent.region
            sent = attrs.evolve(
                self._sent,
                operation=recorded.operation,
                parameters=parameters,
                region=region,
                background=True,  # no client has sent it, so the server neither counts nor throttles it
            )
            await performer.answer(self._handle, sent, recorded.sender._replace(caller="B"))
            request = run.requests[-1]
            if has_other_outcome(request, recorded) or sees_writes_of_a(request, run):
                # If A has written, it may hold a lock for which a real B would wait.
                run.abandoned = Reason.BLOCKED if items_written(run.of("A")) else Reason.DIFFERENT
                return
            # B's later requests may use what this response has returned, such as an ID.
            self.learn(recorded.response, request.response, _UNIQUE_LENGTH_MIN)

    def _translated(self, tree: Any) -> Any:
        names = self._names
        if isinstance(tree, dict):
            return {names.get(name, name): self._translated(each) for name, each in tree.items()}
        if isinstance(tree, list):
            return [self._translated(each) for each in tree]
        if not isinstance(tree, str):
            return tree
        return names.get(tree) or "".join(names.get(each, each) for each in _SEPARATOR.split(tree))


def has_other_outcome(request: Request, recorded: Request) -> bool:
    """Whether a replayed request has failed, succeeded or found items unlike the recorded request."""
    return bool(request.error) != bool(recorded.error) or len(request.found) != len(recorded.found)


def sees_writes_of_a(request: Request, run: Run) -> bool:
    """Whether a request of B returns an item that A has written so far, such as a lock."""
    sees_items = request.is_read or "Attributes" in request.response
    return sees_items and not request.items.isdisjoint(items_written(run.of("A")))
