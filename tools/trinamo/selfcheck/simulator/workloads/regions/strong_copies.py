"""Checks the copies of a strong table after its clients have ended: the stream of each replica, and a restore."""

from collections.abc import Mapping, Sequence, Set
from typing import Any, Final

from trinamo.selfcheck.simulator.workloads.items.register import TABLE
from trinamo.selfcheck.simulator.workloads.requests import (
    POLL_S,
    Done,
    Refused,
    RegionSenders,
    WorkloadContext,
)
from trinamo.selfcheck.simulator.workloads.streams.stream_reader import StreamReader

STREAM: Final = {"StreamEnabled": True, "StreamViewType": "NEW_AND_OLD_IMAGES"}
RESTORED: Final = "restored-registers"
LAST: Final = "last"
VISIBLE_S: Final = 1.0  # in realistic mode, a follower that lags may serve the stream


class StrongCopies:
    def __init__(self, context: WorkloadContext, senders: RegionSenders) -> None:
        self._context = context
        self._senders = senders

    async def enable(self, region: str) -> None:
        recovery = {"PointInTimeRecoveryEnabled": True}
        await self._insist(region, "UpdateContinuousBackups", PointInTimeRecoverySpecification=recovery)
        await self._insist(region, "UpdateTable", "ValidationException", StreamSpecification=STREAM)

    async def check_restore(self, region: str, items: Mapping[str, str]) -> list[str]:
        """In settled mode, the latest restorable state has all items, also one that was written just before."""
        await self._put_last(region, "restore")
        request = {"SourceTableName": TABLE, "TargetTableName": RESTORED, "UseLatestRestorableTime": True}
        is_begun = ("TableAlreadyExistsException", "TableInUseException")
        await self._insist(region, "RestoreTableToPointInTime", *is_begun, **request)
        page = await self._insist(region, "Scan", TableName=RESTORED)
        found, expected = values_of(page["Items"]), {**items, LAST: "restore"}
        return [] if found == expected else [f"a restore in {region} has {found} instead of {expected}"]

    async def check_streams(
        self, regions: Sequence[str], items: Mapping[str, str], acknowledged: Set[str]
    ) -> list[str]:
        """Each stream leads to the items, and has the value of each acknowledged put. The first ends right after a write."""
        await self._put_last(regions[0], "stream")
        off = {"StreamEnabled": False}
        await self._insist(regions[0], "UpdateTable", "ValidationException", StreamSpecification=off)
        if not self._context.settled:
            await self._context.sleep(VISIBLE_S)
        found: list[str] = []
        for region in regions:
            reader = StreamReader(self._senders[region], TABLE)
            while not await reader.read_all(self._context.rng.choice(self._context.live())):
                await self._context.sleep(POLL_S)
            found += [f"in the stream of {region}, {each}" for each in reader.violations()]
            if (held := values_of([*reader.images().values()])) != (expected := {**items, LAST: "stream"}):
                found.append(f"the stream of {region} leads to {held} instead of {expected}")
            images = [record["dynamodb"].get("NewImage") for record in reader.in_order()]
            missing = acknowledged - {image["v"]["S"] for image in images if image}
            if missing and not self._context.peers_detach_early:
                found.append(f"the stream of {region} lacks {sorted(missing)}")
        return found

    async def _put_last(self, region: str, value: str) -> None:
        await self._insist(region, "PutItem", Item={"k": {"S": LAST}, "v": {"S": value}})

    async def _insist(self, region: str, operation: str, *repeated: str, **request: Any) -> dict[str, Any]:
        """Send a request until it succeeds. `repeated` are the errors that follow an earlier success."""
        while True:
            outcome = await self._senders.send(region, operation, **request)
            if isinstance(outcome, Done):
                return outcome.answer
            if isinstance(outcome, Refused) and outcome.code in repeated:
                return {}
            await self._context.sleep(POLL_S)


def values_of(items: Sequence[Mapping[str, Any]]) -> dict[str, str]:
    return {item["k"]["S"]: item["v"]["S"] for item in items}
