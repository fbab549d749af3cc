"""The scaling workload: clients write while the clock jumps by minutes, and an operator changes the limits of auto scaling.

1. A target has the limits that were last acknowledged, or those of a request whose outcome is not known.
2. No decision is made twice: each activity sets other units than the one before it.
3. After all faults, the table has the units of the last activity, and they are within the limits unless a decrease was refused.
4. Then three minutes of high load raise the capacity.
"""

from itertools import pairwise
from typing import Any, ClassVar, Final

from trinamo.base import NodeId
from trinamo.model.requests.operations import AUTO_SCALING_PREFIX
from trinamo.selfcheck.simulator.workloads.requests import PATIENCES_S, POLL_S, Done, Refused, WorkloadContext
from trinamo.selfcheck.simulator.workloads.workload import Workload, declare

TABLE: Final = "scaled"
UNITS_AT_FIRST: Final = 2
PERCENT: Final = 10  # so six units of load in a minute need one of capacity
MAXIMUM_MAX: Final = 8
JUMPS_MAX: Final = 60  # the streams of other workloads keep their records for a day
SETTLED_WITHIN_S: Final = 30.0

_TARGET: Final = {
    "ServiceNamespace": "dynamodb",
    "ResourceId": f"table/{TABLE}",
    "ScalableDimension": "dynamodb:table:WriteCapacityUnits",
}
_REGISTER: Final = f"{AUTO_SCALING_PREFIX}RegisterScalableTarget"

Limits = tuple[int, int]


def _registration(limits: Limits) -> dict[str, Any]:
    return {**_TARGET, "MinCapacity": limits[0], "MaxCapacity": limits[1]}


def _put(key: str, units: int) -> dict[str, Any]:
    return {"TableName": TABLE, "Item": {"k": {"S": key}, "v": {"S": "x" * (1024 * (units - 1))}}}


class Scaling(Workload):
    """A table whose write capacity follows its load."""

    tables: ClassVar = (
        {
            **declare(TABLE, "k"),
            "BillingMode": "PROVISIONED",
            "ProvisionedThroughput": {"ReadCapacityUnits": 1, "WriteCapacityUnits": UNITS_AT_FIRST},
        },
    )
    judges_realistic: ClassVar = True

    def __init__(self, context: WorkloadContext) -> None:
        super().__init__(context)
        self._acknowledged: Limits = 1, MAXIMUM_MAX
        self._unknown: list[Limits] = []
        self._jumps = 0

    async def prepare(self) -> None:
        tracking = {
            "TargetValue": PERCENT,
            "PredefinedMetricSpecification": {"PredefinedMetricType": "DynamoDBWriteCapacityUtilization"},
        }
        policy = {"PolicyName": "tracking", "PolicyType": "TargetTrackingScaling", **_TARGET}
        await self.sender.send_until_done(_REGISTER, _registration(self._acknowledged))
        await self.sender.send_until_done(
            f"{AUTO_SCALING_PREFIX}PutScalingPolicy",
            policy | {"TargetTrackingScalingPolicyConfiguration": tracking},
        )

    async def act(self, client: str, node: NodeId) -> None:
        rng = self.context.rng
        choice = rng.random()
        if client != "c0":
            await self.ask(client, node, "PutItem", _put(client, rng.choice((1, 1, 3))))
        elif choice < 0.25:
            await self._register(client, node)
        elif choice < 0.6:
            await self._jump(rng.choice(("1m", "1m", "1m", "20m")))
        else:
            outcome = await self.ask(
                client, node, f"{AUTO_SCALING_PREFIX}DescribeScalableTargets", self._targets()
            )
            if isinstance(outcome, Done):
                self.violations += self._wrong_limits(outcome.answer)

    async def _register(self, client: str, node: NodeId) -> None:
        minimum = self.context.rng.randint(1, 4)
        limits = minimum, self.context.rng.randint(minimum, MAXIMUM_MAX)
        self._unknown.append(limits)
        outcome = await self.ask(client, node, _REGISTER, _registration(limits))
        if isinstance(outcome, Done | Refused):
            self._unknown.pop()
        if isinstance(outcome, Done):
            self._acknowledged = limits

    async def _jump(self, by: str) -> None:
        if self.context.clock_may_jump and self._jumps < JUMPS_MAX:
            self._jumps += 1
            await self.sender.control("operator", "clock", {"advance": by}, PATIENCES_S[0])

    def _targets(self) -> dict[str, Any]:
        return {"ServiceNamespace": "dynamodb", "ResourceIds": [_TARGET["ResourceId"]]}

    def _wrong_limits(self, answer: dict[str, Any]) -> list[str]:
        found = [(each["MinCapacity"], each["MaxCapacity"]) for each in answer["ScalableTargets"]]
        if len(found) == 1 and found[0] in (self._acknowledged, *self._unknown):
            return []
        return [f"the targets have the limits {found}, but {self._acknowledged} was acknowledged"]

    async def responds(self) -> None:
        for node in self.context.live():

            async def answered(node: NodeId = node) -> bool:
                return isinstance(
                    await self.ask("recovery", node, "PutItem", _put("probe", 1), PATIENCES_S[-1]), Done
                )

            await self.until(answered)

    async def check(self) -> list[str]:
        wrong = await self._wrong_in_the_end()
        if not wrong and self.context.clock_may_jump:
            await self.sender.send_until_done(_REGISTER, _registration((1, MAXIMUM_MAX + 1)))
            self._acknowledged = 1, MAXIMUM_MAX + 1
            for _ in range(3):
                await self.sender.send_until_done("PutItem", _put("heavy", 10 * MAXIMUM_MAX))
                await self.sender.control("operator", "clock", {"advance": "1m"}, PATIENCES_S[-1])
            wrong = await self._wrong_in_the_end(MAXIMUM_MAX + 1)
        return [*self.violations, *wrong]

    async def _wrong_in_the_end(self, at_least: int = 1) -> list[str]:
        until = self.context.now() + SETTLED_WITHIN_S
        while (wrong := await self._wrong(at_least)) and self.context.now() < until:
            await self.context.sleep(10 * POLL_S)
        return wrong

    async def _wrong(self, at_least: int) -> list[str]:
        send = self.sender.send_until_done
        targets = await send(f"{AUTO_SCALING_PREFIX}DescribeScalableTargets", self._targets())
        if wrong := self._wrong_limits(targets):
            return wrong
        activities = (await send(f"{AUTO_SCALING_PREFIX}DescribeScalingActivities", dict(_TARGET)))[
            "ScalingActivities"
        ]
        activities.sort(key=lambda each: each["ActivityId"])  # the clocks of nodes differ
        settings = [
            int(each["Description"].split()[-1][:-1]) for each in activities if each["StatusCode"] != "Failed"
        ]
        table = (await send("DescribeTable", {"TableName": TABLE}))["Table"]
        units, [target] = table["ProvisionedThroughput"]["WriteCapacityUnits"], targets["ScalableTargets"]
        was_refused = bool(activities) and activities[-1]["StatusCode"] == "Failed"
        if any(before == after for before, after in pairwise(settings)):
            wrong.append(f"a decision was made twice: {settings}")
        if settings[-1:] not in ([], [units]) or (not activities and units != UNITS_AT_FIRST):
            wrong.append(f"the table has {units} units after the activities {settings}")
        if units < max(at_least, target["MinCapacity"]) or (
            units > target["MaxCapacity"] and not was_refused
        ):
            wrong.append(
                f"the table has {units} units, with the limits of {target} and a load that needs {at_least}"
            )
        return wrong
