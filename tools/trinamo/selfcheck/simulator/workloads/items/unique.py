"""The unique workload: clients claim the same names, and each name must get one owner.

A claim is a put, or an INSERT of PartiQL, on the condition that the name is free. Names are never deleted, so for each name:

1. At most one claim succeeds, and from then on every read and every refusal shows its owner.
2. A claim is refused only if another claim was sent before that was not refused itself.
3. An item shows what one claim wrote.
"""

from functools import partial
from typing import Any, ClassVar, Final

import attrs

from trinamo.base import NodeId
from trinamo.selfcheck.simulator.workloads.keys import Keys
from trinamo.selfcheck.simulator.workloads.requests import (
    ConditionFailed,
    Done,
    Outcome,
    Refused,
    WorkloadContext,
)
from trinamo.selfcheck.simulator.workloads.workload import Workload, declare

TABLE: Final = "names"
CLAIMS_MAX: Final = 8  # then clients use another name
_ACTS: Final = ("put", "put", "put", "insert", "read")


@attrs.define(eq=False)
class Claim:
    """One claim of a name. `answered` is None as long as its outcome is unknown."""

    owner: str
    sent: int
    answered: int | None = None
    won: bool = False
    blocker: str | None = None
    """The owner that a refusal named."""


@attrs.frozen
class Observation:
    """The owner that a strongly consistent read showed."""

    sent: int
    answered: int
    owner: str | None


@attrs.define(eq=False)
class ClaimedName:
    """The history of one name."""

    name: str
    claims: list[Claim] = attrs.Factory(list)
    observations: list[Observation] = attrs.Factory(list)

    def violations(self) -> list[str]:
        """Return the violations of the unique constraint."""
        found = [*self._owners(), *self._refusals(), *self._sights()]
        return [f"name {self.name}: {each}" for each in found]

    def _owners(self) -> list[str]:
        """Check that there is one owner, which claimed the name."""
        owners = {claim.owner for claim in self.claims if claim.won}
        owners |= {claim.blocker for claim in self.claims if claim.blocker is not None}
        owners |= {sight.owner for sight in self.observations if sight.owner is not None}
        found = [f"it has several owners: {sorted(owners)}"] if len(owners) > 1 else []
        sent = {claim.owner: claim for claim in self.claims}
        for owner in sorted(owners):
            if owner not in sent:
                found.append(f"its owner {owner} never claimed it")
            elif sent[owner].answered is not None and not sent[owner].won:
                found.append(f"the claim of its owner {owner} was rejected")
        return found

    def _refusals(self) -> list[str]:
        found: list[str] = []
        for claim in self.claims:
            if claim.answered is None or claim.won:
                continue
            if not any(other.sent < claim.answered for other in self._possible()):
                found.append(f"the claim of {claim.owner} was rejected before it can have had an owner")
        return found

    def _sights(self) -> list[str]:
        found: list[str] = []
        for sight in self.observations:
            taken = any(
                claim.answered is not None and claim.answered < sight.sent
                for claim in self.claims  # successful, or refused because of a successful one
            )
            if sight.owner is None and taken:
                found.append(
                    f"it had no owner at {sight.sent}..{sight.answered}, after a claim had succeeded"
                )
            if sight.owner is not None and not any(
                claim.owner == sight.owner and claim.sent < sight.answered for claim in self._possible()
            ):
                found.append(f"{sight.owner} owned it at {sight.sent}..{sight.answered}, before claiming it")
        return found

    def _possible(self) -> list[Claim]:
        """Return the claims that were not refused."""
        return [claim for claim in self.claims if claim.won or claim.answered is None]


class Unique(Workload):
    """Names, and clients that claim them."""

    tables: ClassVar = (declare(TABLE, "k"),)

    def __init__(self, context: WorkloadContext) -> None:
        super().__init__(context)
        self.keys = Keys("name", context.keys)
        self.names: dict[str, ClaimedName] = {}
        self._owners = 0

    async def act(self, client: str, node: NodeId) -> None:
        act, key = self.context.rng.choice(_ACTS), self.context.rng.choice(self.keys.used)
        if act == "read":
            await self._read(client, node, key)
        else:
            await self._claim(client, node, key, by_statement=act == "insert")

    async def responds(self) -> None:
        for node in self.context.live():
            for key in list(self.keys.used):
                await self.until(partial(self._claim, "recovery", node, key, by_statement=False))

    async def check(self) -> list[str]:
        for key in sorted(self.names):
            sent = self.sender.next_moment()
            answer = await self.sender.send_until_done("GetItem", _get(key))
            self._name(key).observations.append(
                Observation(sent, self.sender.next_moment(), _owner(answer.get("Item")))
            )
        return [fault for name in self.names.values() for fault in name.violations()]

    def _name(self, key: str) -> ClaimedName:
        return self.names.setdefault(key, ClaimedName(key))

    async def _claim(self, client: str, node: NodeId, key: str, *, by_statement: bool) -> bool:
        self._owners += 1
        claim = Claim(f"{client}.{self._owners}", self.sender.next_moment())
        claims = self._name(key).claims
        claims.append(claim)
        request = _insert(key, claim.owner) if by_statement else _put(key, claim.owner)
        outcome = await self.ask(client, node, *request)
        self._conclude(key, claim, outcome)
        return isinstance(outcome, Done | ConditionFailed)

    def _conclude(self, key: str, claim: Claim, outcome: Outcome) -> None:
        claims = self._name(key).claims
        match outcome:
            case Done():
                claim.answered, claim.won = self.sender.next_moment(), True
            case ConditionFailed(item):
                claim.answered, claim.blocker = self.sender.next_moment(), _owner(item)
            case Refused():
                claims.remove(claim)
            case _:
                self.keys.on_unknown_outcome(key)
        if len(claims) >= CLAIMS_MAX:
            self.keys.retire(key)

    async def _read(self, client: str, node: NodeId, key: str) -> None:
        sent = self.sender.next_moment()
        outcome = await self.ask(client, node, "GetItem", _get(key))
        if isinstance(outcome, Done):
            owner = _owner(outcome.answer.get("Item"))
            self._name(key).observations.append(Observation(sent, self.sender.next_moment(), owner))


def _get(key: str) -> dict[str, Any]:
    return {"TableName": TABLE, "Key": {"k": {"S": key}}, "ConsistentRead": True}


def _put(key: str, owner: str) -> tuple[str, dict[str, Any]]:
    return "PutItem", {
        "TableName": TABLE,
        "Item": {"k": {"S": key}, "owner": {"S": owner}},
        "ConditionExpression": "attribute_not_exists(k)",
        "ReturnValuesOnConditionCheckFailure": "ALL_OLD",
    }


def _insert(key: str, owner: str) -> tuple[str, dict[str, Any]]:
    return "ExecuteStatement", {
        "Statement": f"INSERT INTO \"{TABLE}\" VALUE {{'k': ?, 'owner': ?}}",
        "Parameters": [{"S": key}, {"S": owner}],
    }


def _owner(item: dict[str, Any] | None) -> str | None:
    if item is None:
        return None
    owner: str = item["owner"]["S"]
    return owner
