"""A table with a trigger that the server runs, as a user's test has. Resets and advances of the clock act on such triggers."""

from typing import Any, Final

from trinamo.selfcheck.simulator.workloads.requests import PATIENCES_S, POLL_S, Done, Refused
from trinamo.selfcheck.simulator.workloads.workload import Workload, declare

TABLE: Final = "watched"
_STREAM: Final = {"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"}


class ServerTrigger:
    """Changes the table of a new trigger in a cluster without faults, and checks that the trigger gets every put."""

    def __init__(self, workload: Workload) -> None:
        assert workload.context.add_trigger is not None, "only a whole cluster runs triggers"
        self._workload = workload
        self._written: list[str] = []
        self._delivered: set[str] = set()
        self._trigger = workload.context.add_trigger(TABLE, self._receive)

    async def _receive(self, event: dict[str, Any]) -> None:
        self._delivered.update(record["dynamodb"]["Keys"]["k"]["S"] for record in event["Records"])

    async def _send(self, operation: str, done_before: str = "", **parameters: Any) -> None:
        """Repeat a request until it succeeds, or until the error `done_before` shows that an earlier attempt has."""
        context, request = self._workload.context, {"TableName": TABLE, **parameters}
        while True:
            node = context.rng.choice(context.live())
            outcome = await self._workload.ask("tester", node, operation, request, PATIENCES_S[-1])
            if isinstance(outcome, Done) or outcome == Refused(done_before):
                return
            await context.sleep(POLL_S)

    async def create_table(self) -> None:
        await self._send(
            "CreateTable", "ResourceInUseException", **declare(TABLE, "k"), StreamSpecification=_STREAM
        )

    async def recreate_table(self) -> None:
        await self._send("DeleteTable", "ResourceNotFoundException")
        await self.create_table()

    async def recreate_stream(self) -> None:
        for setting in {"StreamEnabled": False}, _STREAM:
            await self._send("UpdateTable", "ValidationException", StreamSpecification=setting)

    async def put(self) -> None:
        self._written.append(f"k{len(self._written)}")
        await self._send("PutItem", Item={"k": {"S": self._written[-1]}})

    async def violations(self) -> list[str]:
        await self._trigger.caught_up()
        missed = [key for key in self._written if key not in self._delivered]
        gaps = self._trigger.show()["gaps"]
        return [f"a trigger has caught up without {missed}, and counts {gaps} gaps"] if missed or gaps else []

    def stop(self) -> None:
        self._trigger.stop()
