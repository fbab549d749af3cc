"""The funds workload: transactions over several partitions, while items expire, the clock jumps and snapshots are restored.

    transfer    move money within a group of accounts; it is repeated after a conflict, and with a token after any failure
    audit       TransactGetItems of a group
    voucher     put an item that has expired, or lock the latest ones by a transaction that only checks them
    stamp       append a unique value to a journal, by a write that returns nothing
    review      scan the table

Clients act in rounds, mostly on the same group, so that few requests meet often. The operator likes to act when a
transfer has an unknown outcome.

Vouchers, jumps of the clock and snapshots are each part of some seeds only. The table has a Region of its own, so a restore
leaves other workloads alone. All rules hold at every moment, so they hold after a restore too.

1. The accounts of a group always have the same sum.
2. No journal has a stamp twice.
3. After all faults, every voucher is deleted.
"""

from collections.abc import Iterable, Iterator, Mapping
from functools import partial
from typing import Any, ClassVar, Final

import trio

from trinamo.base import NodeId
from trinamo.selfcheck.simulator.checks.errors import CONFLICT, NOT_FOUND
from trinamo.selfcheck.simulator.workloads.requests import (
    PATIENCES_S,
    POLL_S,
    Done,
    Outcome,
    Refused,
    Unknown,
    WorkloadContext,
)
from trinamo.selfcheck.simulator.workloads.workload import Workload, declare

TABLE: Final = "funds"
GROUPS: Final = tuple(tuple(f"account {group}.{number}" for number in range(3)) for group in range(3))
INITIAL_BALANCE: Final = 10
JOURNAL_MAX: Final = 16  # stamps; then another journal is used
ATTEMPTS_MAX: Final = 3
REQUESTS_OF_ACT: Final = 1.25  # on average
OPERATOR_MEAN_S: Final = 5.0
SPREADS_S: Final = (0.005, 0.03, 0.1)  # of the requests of a round
IMPATIENT_S: Final = 0.03  # a client that gives up within this time leaves locks behind
JUMP: Final = "11m"  # tokens are valid for ten minutes
JUMPS_MAX: Final = 30  # the streams of other workloads keep their records for a day
LAST_VOUCHERS: Final = 6
GONE_WITHIN_S: Final = 15.0
_ACTS: Final = ("transfer", "transfer", "transfer", "transfer", "audit", "audit", "audit", "stamp")

Item = Mapping[str, Any]


class Funds(Workload):
    """Groups of accounts, vouchers and journals."""

    tables: ClassVar = (declare(TABLE, "k"),)
    region: ClassVar = "eu-west-1"
    judges_realistic: ClassVar = True
    expected_errors: ClassVar = (NOT_FOUND, CONFLICT)

    def __init__(self, context: WorkloadContext) -> None:
        super().__init__(context)
        chance = context.rng.random
        self._acts = (*_ACTS, *(("voucher", "voucher") if chance() < 0.7 else ()))
        self._operations = ["snapshot"] if chance() < 0.6 else []
        self._operations += ["clock"] if chance() < 0.6 and context.clock_may_jump else []
        self._numbers = self._stamps = self._vouchers = self._jumps = 0
        self._round_s = context.think_mean_s
        self._in_doubt = trio.Event()

    async def prepare(self) -> None:
        accounts = [{**_key(key), "v": {"N": str(INITIAL_BALANCE)}} for group in GROUPS for key in group]
        for item in accounts:
            await self.sender.send_until_done("PutItem", {"TableName": TABLE, "Item": item})
        request = {"TableName": TABLE, "TimeToLiveSpecification": {"Enabled": True, "AttributeName": "at"}}
        await self.sender.send_until_done("UpdateTimeToLive", request)

    def start(self, nursery: trio.Nursery, until: float) -> None:
        context = self.context
        rounds = max(1.0, context.operations_max / context.clients / REQUESTS_OF_ACT)
        self._round_s = max(
            context.think_mean_s, (until - context.now()) / rounds
        )  # the requests last to the end
        super().start(nursery, until)
        nursery.start_soon(self._operate, until)

    async def think(self) -> None:
        rng, left_s = self.context.rng, self._round_s - self.context.now() % self._round_s
        await self.context.sleep(left_s + rng.random() * rng.choice(SPREADS_S))

    def _group(self) -> tuple[str, ...]:
        of_round = GROUPS[int(self.context.now() / self._round_s) % len(GROUPS)]
        return self.context.rng.choice((of_round, of_round, of_round, *GROUPS))

    async def act(self, client: str, node: NodeId) -> None:
        rng = self.context.rng
        match rng.choice(self._acts):
            case "transfer":
                await self._transfer(client, node)
            case "audit":
                await self._audit(client, node, self._group())
            case "stamp":
                await self._stamp(client, node)
            case _ if rng.random() < 0.4:
                await self._put_voucher(client, node)
            case _:
                await self._check_vouchers(client, node)

    async def responds(self) -> None:
        for node in self.context.live():
            await self.until(partial(self._transfer, "recovery", node))
            await self.until(partial(self._audit, "recovery", node, GROUPS[0]))

    async def check(self) -> list[str]:
        # Once more without faults: a new leader would repair what the present one forgets.
        for _ in range(LAST_VOUCHERS if "voucher" in self._acts else 0):
            await self._put_voucher("recovery", self.context.live()[0])
            for _ in range(3):
                await self._check_vouchers("recovery", self.context.live()[0])
        for group in GROUPS:
            await self.until(partial(self._audit, "recovery", self.context.live()[0], group))
        until = self.context.now() + GONE_WITHIN_S
        while True:
            answer = await self.sender.send_until_done("Scan", {"TableName": TABLE, "ConsistentRead": True})
            self.violations += _stamped_twice(answer["Items"])
            left = [item["k"]["S"] for item in answer["Items"] if "at" in item and self.context.settled]
            if not left or self.violations or self.context.now() > until:
                return [*self.violations, *(f"{key} has expired, and is not deleted" for key in left)]
            await self.context.sleep(5 * POLL_S)

    # Clients

    async def _transfer(self, client: str, node: NodeId) -> bool:
        rng = self.context.rng
        source, target = rng.sample(self._group(), 2)
        values = {"ExpressionAttributeValues": {":x": {"N": str(rng.randint(1, INITIAL_BALANCE))}}}
        take = {"UpdateExpression": "SET v = v - :x", "ConditionExpression": "v >= :x", **values}
        give = {"UpdateExpression": "SET v = v + :x", "ConditionExpression": "attribute_exists(k)", **values}
        request: dict[str, Any] = {
            "TransactItems": [{"Update": _place(source) | take}, {"Update": _place(target) | give}]
        }
        has_token = rng.random() < 0.6
        if has_token:
            self._numbers += 1
            request["ClientRequestToken"] = f"transfer {self._numbers}"
        patience_s = 0.0 if has_token else rng.choice((0.0, 0.0, rng.uniform(IMPATIENT_S, PATIENCES_S[0])))
        for _ in range(ATTEMPTS_MAX):
            outcome = await self.ask(client, node, "TransactWriteItems", request, patience_s)
            if isinstance(outcome, Unknown):
                self._in_doubt.set()
            is_repeated = has_token and outcome in (Unknown(), Refused("ServiceUnavailable"))
            if not (is_repeated or _is_conflict(outcome)) or not (nodes := self.context.live()):
                break
            node = rng.choice(nodes)
        return isinstance(outcome, Done)

    async def _audit(self, client: str, node: NodeId, group: tuple[str, ...]) -> bool:
        gets = [{"Get": _place(key)} for key in group]
        outcome = await self.ask(client, node, "TransactGetItems", {"TransactItems": gets})
        if not isinstance(outcome, Done):
            return False
        items = [each.get("Item") for each in outcome.answer["Responses"]]
        found = [None if item is None else int(item["v"]["N"]) for item in items]
        if None in found or sum(filter(None, found)) != len(group) * INITIAL_BALANCE:
            self.violations.append(
                f"an audit of {group} found {found}, and each had {INITIAL_BALANCE} at first"
            )
        return True

    async def _stamp(self, client: str, node: NodeId) -> None:
        self._stamps += 1
        request = _place(f"journal {self._stamps // JOURNAL_MAX}") | {
            "UpdateExpression": "SET stamps = list_append(if_not_exists(stamps, :none), :new)",
            "ExpressionAttributeValues": {":new": {"L": [{"N": str(self._stamps)}]}, ":none": {"L": []}},
        }
        await self.ask(client, node, "UpdateItem", request)

    async def _put_voucher(self, client: str, node: NodeId) -> None:
        self._vouchers += 1
        item = {**_key(f"voucher {self._vouchers}"), "at": {"N": str(int(self.context.wall()))}}
        await self.ask(client, node, "PutItem", {"TableName": TABLE, "Item": item})

    async def _check_vouchers(self, client: str, node: NodeId) -> None:
        keys = [f"voucher {self._vouchers - age}" for age in self.context.rng.sample(range(4), 3)]
        checks = [_place(key) | {"ConditionExpression": "attribute_not_exists(v)"} for key in keys]
        request = {"TransactItems": [{"ConditionCheck": check} for check in checks]}
        patience_s = self.context.rng.choice((0.0, self.context.rng.random() * IMPATIENT_S))
        await self.ask(client, node, "TransactWriteItems", request, patience_s)

    # The operator

    async def _operate(self, until: float) -> None:
        context = self.context
        with context.rng.for_task("operator"):
            while self._operations and self.sender.sent < context.operations_max:
                self._in_doubt = trio.Event()
                with trio.move_on_at(
                    min(context.now() + context.rng.expovariate(1 / OPERATOR_MEAN_S), until)
                ):
                    await self._in_doubt.wait()
                if context.now() >= until:
                    return
                if context.rng.choice(self._operations) == "snapshot":
                    await self._take_and_restore()
                elif self._jumps < JUMPS_MAX:
                    self._jumps += 1
                    await self.sender.control("operator", "clock", {"advance": JUMP}, PATIENCES_S[0])

    async def _take_and_restore(self) -> None:
        """Take a snapshot and return to it. What it undoes is reviewed before."""
        control, context = self.sender.control, self.context
        taken = await control("operator", "snapshot", {"region": self.region}, PATIENCES_S[-1])
        if isinstance(taken, Done) and (nodes := context.live()):
            review = await self.ask(
                "operator", nodes[0], "Scan", {"TableName": TABLE, "ConsistentRead": True}
            )
            self.violations += _stamped_twice(review.answer["Items"]) if isinstance(review, Done) else []
            await control("operator", "restore", {"id": taken.answer["id"]}, PATIENCES_S[-1])


def _is_conflict(outcome: Outcome) -> bool:
    return isinstance(outcome, Refused) and any(
        each["Code"] == "TransactionConflict" for each in outcome.reasons
    )


def _stamped_twice(items: Iterable[Item]) -> Iterator[str]:
    for item in items:
        stamps = [stamp["N"] for stamp in item.get("stamps", {}).get("L", ())]
        if len(set(stamps)) != len(stamps):
            yield f"{item['k']['S']} has a stamp twice: {stamps}"


def _key(key: str) -> dict[str, Any]:
    return {"k": {"S": key}}


def _place(key: str) -> dict[str, Any]:
    return {"TableName": TABLE, "Key": _key(key)}
