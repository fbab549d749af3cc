"""The kinesis workload: items are put, updated and deleted, and a Kinesis data stream receives the changes
(`DeliveryChecker`). The times of an item's changes grow, and a repeated record keeps its time."""

import json
from typing import Any, ClassVar, Final

from trinamo.base import NodeId
from trinamo.selfcheck.simulator.workloads.requests import POLL_S, Done, WorkloadContext
from trinamo.selfcheck.simulator.workloads.streams.delivery_checker import DeliveryChecker, Record
from trinamo.selfcheck.simulator.workloads.workload import Workload, declare

TABLE: Final = "delivered"
STREAM: Final = "arn:aws:kinesis:us-east-1:000000000000:stream/delivered"
WITHIN_S: Final = 20.0


class Kinesis(Workload):
    """Items with unique values, and the records that a data stream receives."""

    tables: ClassVar = (declare(TABLE, "k"),)

    def __init__(self, context: WorkloadContext) -> None:
        super().__init__(context)
        self.deliveries = DeliveryChecker(self, TABLE, by_last=True)

    async def prepare(self) -> None:
        request = {
            "TableName": TABLE,
            "StreamArn": STREAM,
            "EnableKinesisStreamingConfiguration": {"ApproximateCreationDateTimePrecision": "MICROSECOND"},
        }
        await self.until(lambda: self._enable(request))

    async def _enable(self, request: dict[str, Any]) -> bool:
        node = self.context.live()[0]
        await self.ask("setup", node, "EnableKinesisStreamingDestination", request, 8.0)
        outcome = await self.ask(
            "setup", node, "DescribeKinesisStreamingDestination", {"TableName": TABLE}, 8.0
        )
        if not isinstance(outcome, Done):
            return False
        found = outcome.answer["KinesisDataStreamDestinations"]
        return any(each["DestinationStatus"] == "ACTIVE" for each in found)

    async def act(self, client: str, node: NodeId) -> None:
        await self.deliveries.write_any(client, node)

    async def responds(self) -> None:
        await self.deliveries.respond()

    async def check(self) -> list[str]:
        begin = self.context.now()
        while wrong := await self.deliveries.violations(self._records()):
            if self.context.now() - begin > WITHIN_S:
                return wrong
            await self.context.sleep(5 * POLL_S)
        return self._wrong_times(self._records())

    def _records(self) -> list[Record]:
        return list(map(json.loads, self.context.delivered(STREAM)))

    def _wrong_times(self, records: list[Record]) -> list[str]:
        last = {each["eventID"]: each for each in records}
        wrong = [
            f"{each} was repeated as {last[each['eventID']]}"
            for each in records
            if each != last[each["eventID"]]
        ]
        for key, changes in self.deliveries.by_item(records).items():
            times = [each["dynamodb"]["ApproximateCreationDateTime"] for each in changes]
            if times != sorted(set(times)):
                wrong.append(f"the times of {key} do not grow: {times}")
        return wrong
