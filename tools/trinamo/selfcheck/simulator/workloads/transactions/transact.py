"""The transact workload: transactions that append to several lists, and read them by conditions.

    TransactWriteItems      appends, appends to a list that is still as it was read, and checks that a list is
    TransactGetItems        reads of several lists
    UpdateItem, GetItem     the same of one list, without a transaction

1. All transactions and single writes have a serial order in real time. `checks/anomalies.py` looks for a cycle. A
   condition that held counts as a read, so write skew is found as well.
2. Each list is linearizable. This includes single reads, which may see a transaction in one list before they see it in
   another.
3. A transaction that is repeated with its token has its effect once.
"""

from collections.abc import Iterator, Sequence
from functools import partial
from typing import Any, ClassVar, Final

import attrs
import trio

from trinamo.base import NodeId
from trinamo.selfcheck.simulator.checks.anomalies import (
    Append,
    Read,
    Step,
    Transaction,
    TransactionOutcome,
    anomalies,
)
from trinamo.selfcheck.simulator.checks.errors import CONFLICT
from trinamo.selfcheck.simulator.workloads.items.append import elements_of
from trinamo.selfcheck.simulator.workloads.keys import Keys
from trinamo.selfcheck.simulator.workloads.requests import (
    POLL_S,
    ConditionFailed,
    Done,
    Outcome,
    Refused,
    Unknown,
    WorkloadContext,
)
from trinamo.selfcheck.simulator.workloads.workload import Workload, declare

TABLE: Final = "lists"
LENGTH_MAX: Final = 16  # then another list is used, since conditions and answers have the whole list
ACTIONS_MAX: Final = 4
REPEATS_MAX: Final = 3
IMPATIENT_RATE: Final = 0.1
IMPATIENT_S: Final = 0.02
_ACTS: Final = ("write", "write", "guard", "guard", "read", "read", "append", "get")
_ACTIONS: Final = ("append", "append if", "append if", "check")
_UNAVAILABLE: Final = Refused("ServiceUnavailable")
# A committed transaction that is repeated with its token must not get these errors.
_NOT_AFTER_COMMIT: Final = ("TransactionCanceledException", "TransactionInProgressException")


class Transact(Workload):
    """Lists of unique values, and the transactions that made them."""

    tables: ClassVar = (declare(TABLE, "k"),)
    needs_steady_clock: ClassVar = True  # a token is valid for ten minutes
    expected_errors: ClassVar = (CONFLICT,)
    replay_rate: ClassVar[float] = 0.05
    """The share of committed transactions that are sent again."""

    def __init__(self, context: WorkloadContext) -> None:
        super().__init__(context)
        self.history: list[Transaction] = []
        self.single_reads: list[Transaction] = []
        self.keys = Keys("l", max(2, context.keys))
        self._known: dict[str, tuple[str, ...]] = {}
        """Each list as it was read last."""

    async def act(self, client: str, node: NodeId) -> None:
        rng, keys = self.context.rng, self.keys.used
        match rng.choice(_ACTS):
            case "write":
                count = rng.randint(1, min(ACTIONS_MAX, len(keys)))
                actions = [(rng.choice(_ACTIONS), key) for key in rng.sample(keys, count)]
                await self._write(client, node, actions)
            case "guard":
                # Two at once are write skew, if each appends to the list that the other checks.
                checked, changed = rng.sample(keys, 2)
                await self._write(client, node, [("check", checked), ("append", changed)])
            case "read":
                await self._read(client, node, rng.sample(keys, rng.randint(1, len(keys))))
            case "append":
                await self._append(client, node, rng.choice(keys))
            case _:
                await self._get(client, node, rng.choice(keys))

    async def responds(self) -> None:
        for node in self.context.live():
            actions = [("append", key) for key in self.keys.used]
            await self.until(partial(self._write, "recovery", node, actions))
            await self.until(partial(self._read, "recovery", node, self.keys.used))

    async def check(self) -> list[str]:
        answer = await self.sender.send_until_done("Scan", {"TableName": TABLE, "ConsistentRead": True})
        final: dict[str, tuple[str, ...]] = dict.fromkeys(self.keys.all_used, ())
        final |= {item["k"]["S"]: elements_of(item) for item in answer["Items"]}  # short lists: one page
        for each in self.history:
            if each.outcome is TransactionOutcome.UNKNOWN and any(
                isinstance(step, Append) and step.value in final.get(step.key, ()) for step in each.steps
            ):
                # So its conditions held, and all its appends must be there.
                each.outcome = TransactionOutcome.COMMITTED
        found = anomalies(self.history, final=final)
        found += anomalies(_by_list([*self.history, *self.single_reads]), final=final)
        return [*self.violations, *map(str, found)]

    # -- transactions -----------------------------------------------------------------------------------------

    async def _write(self, client: str, node: NodeId, actions: Sequence[tuple[str, str]]) -> bool:
        """Append to lists and check others, in one transaction. Returns whether it was committed."""
        transaction = self._begin(self.history)
        steps: list[Step] = []
        items = []
        for kind, key in actions:
            known, value = self._known.get(key, ()), f"v{transaction.name}"
            if kind != "append":
                steps.append(Read(key, known))
            if kind != "check":
                steps.append(Append(key, value))
            items.append(_action(kind, key, known, value))
        transaction.steps = steps
        request = {"TransactItems": items, "ClientRequestToken": f"token {transaction.name}"}
        outcome = await self._ask_until_known(client, node, request)
        if not isinstance(outcome, Unknown):  # otherwise it may still be committed later
            transaction.returned = self.sender.next_moment()
        match outcome:
            case Done():
                transaction.outcome = TransactionOutcome.COMMITTED
                if self.context.rng.random() < self.replay_rate:
                    await self._replay(client, node, request)
            case Refused(_, reasons):
                transaction.outcome = TransactionOutcome.ABORTED
                for (_, key), reason in zip(actions, reasons, strict=False):
                    if reason["Code"] == "ConditionalCheckFailed":
                        self._learn(key, elements_of(reason.get("Item")))
        return isinstance(outcome, Done)

    async def _ask_until_known(self, client: str, node: NodeId, request: dict[str, Any]) -> Outcome:
        """Send a transaction. Repeat it with its token if its outcome is unknown or no node accepted it, as SDKs do."""
        if self.context.rng.random() < IMPATIENT_RATE:
            return await self._ask_twice(client, node, request)
        outcome = await self.ask(client, node, "TransactWriteItems", request)
        for _ in range(REPEATS_MAX):
            if not isinstance(outcome, Unknown) and outcome != _UNAVAILABLE:
                break
            await self.context.sleep(POLL_S)
            nodes = self.context.live()
            if not nodes:
                continue
            again = await self.ask(client, self.context.rng.choice(nodes), "TransactWriteItems", request)
            if isinstance(again, Refused) and again.code == "TransactionCanceledException":
                break  # the first attempt may still be on its way
            if isinstance(again, Done) or outcome == _UNAVAILABLE:
                outcome = again
        return outcome

    async def _ask_twice(self, client: str, node: NodeId, request: dict[str, Any]) -> Outcome:
        """Send a transaction again while the first attempt is in progress, as a client does that waits too briefly."""
        outcomes: list[Outcome] = []

        async def send(node: NodeId, after_s: float) -> None:
            await self.context.sleep(after_s)
            outcomes.append(await self.ask(client, node, "TransactWriteItems", request))

        async with trio.open_nursery() as nursery:
            nursery.start_soon(send, node, 0.0)
            other = self.context.rng.choice([*self.context.live(), node])
            nursery.start_soon(send, other, self.context.rng.expovariate(1 / IMPATIENT_S))
        return min(outcomes, key=lambda each: (not isinstance(each, Done), not isinstance(each, Unknown)))

    async def _replay(self, client: str, node: NodeId, request: dict[str, Any]) -> None:
        """Send a committed transaction again."""
        outcome = await self.ask(client, node, "TransactWriteItems", request)
        if isinstance(outcome, Refused) and outcome.code in _NOT_AFTER_COMMIT:
            self.violations.append(f"{request} was committed, and its repetition got {outcome}")

    async def _read(self, client: str, node: NodeId, keys: Sequence[str]) -> bool:
        transaction = self._begin(self.history)
        gets = [{"Get": _place(key)} for key in keys]
        outcome = await self.ask(client, node, "TransactGetItems", {"TransactItems": gets})
        if isinstance(outcome, Done):
            found = [elements_of(each.get("Item")) for each in outcome.answer["Responses"]]
            self._record(transaction, map(Read, keys, found))
        return isinstance(outcome, Done)

    # -- single requests --------------------------------------------------------------------------------------

    async def _append(self, client: str, node: NodeId, key: str) -> None:
        transaction = self._begin(self.history)
        value = f"v{transaction.name}"
        transaction.steps = [Append(key, value)]
        request = {**_update(key, value), "ReturnValues": "ALL_NEW"}
        outcome = await self.ask(client, node, "UpdateItem", request)
        if isinstance(outcome, Done):
            self._record(
                transaction, [*transaction.steps, Read(key, elements_of(outcome.answer["Attributes"]))]
            )
        elif isinstance(outcome, Refused | ConditionFailed):
            transaction.outcome = TransactionOutcome.ABORTED

    async def _get(self, client: str, node: NodeId, key: str) -> None:
        transaction = self._begin(self.single_reads)
        outcome = await self.ask(client, node, "GetItem", {**_place(key), "ConsistentRead": True})
        if isinstance(outcome, Done):
            self._record(transaction, [Read(key, elements_of(outcome.answer.get("Item")))])

    # -- what is known ----------------------------------------------------------------------------------------

    def _begin(self, history: list[Transaction]) -> Transaction:
        number = len(self.history) + len(self.single_reads)
        transaction = Transaction(f"T{number}", self.sender.next_moment(), ())
        history.append(transaction)
        return transaction

    def _record(self, transaction: Transaction, steps: Iterator[Step] | Sequence[Step]) -> None:
        """Record the results of a committed transaction that has read lists."""
        transaction.steps, transaction.outcome = list(steps), TransactionOutcome.COMMITTED
        transaction.returned = self.sender.next_moment()
        for step in transaction.steps:
            if isinstance(step, Read):
                self._learn(step.key, step.seen)

    def _learn(self, key: str, seen: tuple[str, ...]) -> None:
        self._known[key] = seen
        if len(seen) >= LENGTH_MAX:
            self.keys.retire(key)


def _by_list(history: Sequence[Transaction]) -> Iterator[Transaction]:
    """Cut each transaction into one for each of its lists."""
    for each in history:
        for key in dict.fromkeys(step.key for step in each.steps):
            steps = [step for step in each.steps if step.key == key]
            yield attrs.evolve(each, name=f"{each.name} in {key}", steps=steps)


def _place(key: str) -> dict[str, Any]:
    return {"TableName": TABLE, "Key": {"k": {"S": key}}}


def _update(key: str, value: str) -> dict[str, Any]:
    return {
        **_place(key),
        "UpdateExpression": "SET l = list_append(if_not_exists(l, :none), :v)",
        "ExpressionAttributeValues": {":v": {"L": [{"S": value}]}, ":none": {"L": []}},
    }


def _action(kind: str, key: str, known: Sequence[str], value: str) -> dict[str, Any]:
    """Return an action of TransactWriteItems, on the condition that the list is as known, or of an append without one."""
    if kind == "append":
        return {"Update": _update(key, value)}
    request = _place(key) if kind == "check" else _update(key, value)
    request["ReturnValuesOnConditionCheckFailure"] = "ALL_OLD"
    request["ConditionExpression"] = "l = :known" if known else "attribute_not_exists(k)"
    if known:
        values = {":known": {"L": [{"S": each} for each in known]}}
        request["ExpressionAttributeValues"] = request.get("ExpressionAttributeValues", {}) | values
    return {"ConditionCheck" if kind == "check" else "Update": request}
