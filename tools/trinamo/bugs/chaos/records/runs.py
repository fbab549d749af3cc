"""One run of a call: its requests, what they have changed, and its results.

Rules compare runs request by request, so an `Address` must name the same request in every run. It holds none of the
request's values, so random IDs do not change it. It counts the requests of each site separately, so the order of
concurrent requests from different sites does not change it either.
"""

from collections import Counter
from collections.abc import Hashable, Iterable, Mapping, Sequence
from typing import Final, NamedTuple

import attrs

from trinamo.access.accesses import Access, Action
from trinamo.access.schemas import TableSchema
from trinamo.base import Tree
from trinamo.bugs.chaos.records.facts import shortened
from trinamo.bugs.chaos.records.reasons import Reason
from trinamo.bugs.chaos.records.results import Result
from trinamo.bugs.findings.model import Location
from trinamo.bugs.findings.senders import Sender
from trinamo.model.requests.errors import ApiError
from trinamo.model.tables.specs import TableAddress
from trinamo.model.values.items import Item

Answer = Tree | ApiError

DELIVERY: Final = "stream records"
"""The operation of the request that stands for all deliveries to a trigger's function. It begins that function's call."""
UNFIT: Final = "unfit"
"""The argument of `Abandoned` if a check or a replayed caller B does not fit the items of this test. The check is then
made with another caller B, or in another test."""


class Abandoned(BaseException):
    """Ends a run that can give no verdict. Its argument is a `Reason`, an adapter's own text, or `UNFIT`.

    An adapter may raise it inside the code under test, so `except Exception` must not catch it.
    """


class ItemId(NamedTuple):
    """Identifies an item. `id` is its key as JSON."""

    table: TableAddress
    id: bytes


class Row(NamedTuple):
    """What a table holds under one key. `item` is None if the table has no item with that key."""

    key: Item
    item: Item | None


Changes = dict[ItemId, tuple[Row, Row]]
"""For each written item, its row before and its row after."""


class Site(NamedTuple):
    """Where requests come from, whichever test makes the call. `shape` tells apart sites without `lines`."""

    lines: tuple[Location, ...]
    operation: str
    shape: str = ""


class Address(NamedTuple):
    """Names a request. `ordinal` counts the earlier requests of the same caller from the same site."""

    site: Site
    ordinal: int = 0
    caller: str = "A"


@attrs.define(eq=False)
class Request:
    """A request of the code under test. A retry is another request. `answer` is what the client got."""

    address: Address
    sender: Sender
    parameters: Tree
    accesses: Sequence[Access]
    """Its parts, with expressions in place of legacy parameters and PartiQL. `parameters` stay in the user's form."""
    answer: Answer = attrs.Factory(dict)
    wrote: bool = False
    """Whether a write has taken effect, whatever the client was told."""
    changes: Changes = attrs.Factory(dict)
    items: set[ItemId] = attrs.Factory(set)
    """The items that it names or returns."""
    schema: TableSchema | None = None
    """The schema of its first table."""
    expiry: str | None = None
    """The TTL attribute of its first table."""
    disturbance: str = ""
    """What a behavior did to it, in a few words."""
    missed: "Request | Sender | None" = None
    """The write that a stale read has missed: a request of this run, or the sender of an earlier request."""

    @property
    def site(self) -> Site:
        return self.address.site

    @property
    def operation(self) -> str:
        return self.site.operation

    @property
    def label(self) -> str:
        """The operation, with its line if that is known."""
        return self.operation + "".join(f" at {line}" for line in self.site.lines[:1])

    @property
    def response(self) -> Tree:
        """The body of the response. It is empty after an error."""
        return {} if isinstance(self.answer, ApiError) else self.answer

    @property
    def error(self) -> ApiError | None:
        return self.answer if isinstance(self.answer, ApiError) else None

    @property
    def validation_error(self) -> str | None:
        """Why DynamoDB has rejected the request as invalid, if it has. A transaction may be canceled for that."""
        if (error := self.error) is None:
            return None
        if error.code == "ValidationException":
            return error.message or ""
        reasons = (error.members or {}).get("CancellationReasons", ())
        return next(
            (each.get("Message") or "" for each in reasons if each.get("Code") == "ValidationError"), None
        )

    @property
    def failed_statements(self) -> int:
        """Counts the statements of a BatchExecuteStatement that have failed. The request succeeds even then."""
        parts = self.response.get("Responses", ()) if self.operation == "BatchExecuteStatement" else ()
        return sum("Error" in each for each in parts)

    @property
    def is_read(self) -> bool:
        return bool(self.accesses) and all(
            part.action in (Action.GET, Action.SELECT) for part in self.accesses
        )

    @property
    def found(self) -> list[Item]:
        """The items in the response. If it only has a count, as with `Select=COUNT`, there is an empty item for each."""
        response = self.response
        # `Responses` is a map by table for BatchGetItem, and a list for a transaction or a batch of statements.
        parts = response.get("Responses", [response])
        if isinstance(parts, dict):
            return [item for items in parts.values() for item in items]
        singles = [part["Item"] for part in parts if "Item" in part]
        return singles or list(response.get("Items") or [{}] * response.get("Count", 0))

    @property
    def amount(self) -> Hashable:
        """Roughly how much data the request has, since a check may end otherwise with more data or less.

        It says whether the request has found no item, one or several, whether it has several parts, and whether a filter
        has dropped an item.
        """
        count = len(self.found)
        return min(count, 2), min(len(self.accesses), 2), self.response.get("ScannedCount", count) > count


@attrs.define(eq=False)
class Run:
    """One repeat of a call under a plan. `requests` has those of both callers, and `results` are by caller.

    A test that runs again may give its tables new names. `labels` maps those to the names in the usual run.
    """

    requests: list[Request] = attrs.Factory(list)
    results: dict[str, Result] = attrs.Factory(dict)
    abandoned: Reason | str = ""
    labels: Mapping[str, str] = attrs.Factory(dict)
    memory: Tree = attrs.Factory(dict)
    """What the disturbance of this run keeps from one request to the next."""
    simulates_b: bool = False
    """Whether caller B is only replayed or made-up requests, which take no lock outside DynamoDB."""
    doubts_b: bool = False
    """Whether a replayed caller B has read other values than in its own test, so that it might not write here."""
    fails_delivery: bool = False
    """Whether a trigger's function has answered a failed request with an error or with `batchItemFailures`."""

    @property
    def is_of_trigger(self) -> bool:
        return any(each.operation == DELIVERY for each in self.requests[:1])

    @property
    def result(self) -> Result:
        """The result of caller A."""
        return self.results["A"]

    @property
    def changes(self) -> Changes:
        return changes_of(self.requests)

    @property
    def sent(self) -> int:
        """Counts the messages, emails, events and jobs of both callers."""
        return sum(each.sent for each in self.results.values())

    @property
    def skipped_s(self) -> float:
        """How far skipped sleeps have moved the callers' clock."""
        return max((each.skipped_s for each in self.results.values()), default=0.0)

    @property
    def last_written(self) -> dict[ItemId, Item]:
        """Each written item as the run leaves it, even if it ends as it began. A deleted item is empty."""
        return {id_: after.item or {} for each in self.requests for id_, (_, after) in each.changes.items()}

    @property
    def wrapper_errors(self) -> set[str]:
        return {error for each in self.results.values() for error in each.wrapper_errors}

    def of(self, caller: str) -> list[Request]:
        return [each for each in self.requests if each.address.caller == caller]

    def find(self, address: Address) -> Request | None:
        return next((each for each in self.requests if each.address == address), None)

    def since(self, address: Address) -> list[Request]:
        """Return a request and the later ones of its caller. The list is empty if the request was not sent."""
        requests, first = self.of(address.caller), self.find(address)
        return [] if first is None else requests[requests.index(first) :]

    def before(self, address: Address) -> list[Request]:
        """Return the earlier requests of a request's caller, or all of that caller's if the request was not sent."""
        requests = self.of(address.caller)
        return requests[: len(requests) - len(self.since(address))]


def path_of(requests: Iterable[Request]) -> frozenset[Hashable]:
    """Return what is equal for calls that take the same path through the code."""
    return frozenset((each.site, each.error and each.error.code) for each in requests)


def changes_of(requests: Iterable[Request]) -> Changes:
    """Return the rows that differ after the requests."""
    found: Changes = {}
    for request in requests:
        for id_, (before, after) in request.changes.items():
            # Keep the row from before the item's first write, and the row from after its last.
            found[id_] = found.get(id_, (before,))[0], after
    return {id_: (before, after) for id_, (before, after) in found.items() if before != after}


def written(requests: Iterable[Request]) -> Counter[Site]:
    """Count the items that each site has written."""
    return Counter(each.site for each in requests if each.wrote for part in each.accesses if part.writes)


def items_written(requests: Iterable[Request]) -> set[ItemId]:
    return {id_ for each in requests for id_ in each.changes}


def rejected_sites(requests: Iterable[Request]) -> set[Site]:
    return {each.site for each in requests if each.error or each.failed_statements}


def rejection(run: Run, site: Site) -> str | None:
    """Say how DynamoDB or the SDK has rejected a site's request as invalid, or return None if neither has.

    It also returns None if the call responds with a 4xx status, which tells its caller that the input was wrong.
    """
    if 400 <= (run.result.status or 0) < 500 and not run.result.is_crash:
        return None
    for request in run.requests:
        message = request.validation_error
        if request.site == site and message is not None and not _is_repaired(run, request):
            # DynamoDB's message may quote the whole request before it names the constraint.
            reason = message.rpartition("failed to satisfy constraint: ")[2]
            return f"DynamoDB rejected the {site.operation}: {shortened(reason)}"
    # botocore raises this error before it sends the request, so the run has no request from the site.
    if run.result.error == "ParamValidationError" and run.find(Address(site)) is None:
        return f"the SDK rejected the {site.operation}"
    return None


def _is_repaired(run: Run, rejected: Request) -> bool:
    """Whether later requests take all items of a rejected batch, as when `trinamo.client` merges writes of one key."""
    if not rejected.operation.startswith("Batch") or not rejected.items:
        return False
    later = (
        each for each in run.since(rejected.address) if not each.error and each.is_read == rejected.is_read
    )
    return rejected.items <= {id_ for each in later for id_ in each.items}
