"""The trigger workload: a function is called with the changes of a table (`DeliveryChecker`), while the function fails
and the trigger crashes. Some records fail in every call, and an operator skips them (`Operator`).

A crash of the trigger is that of its process: the next one continues from the table of checkpoints. A checkpoint that
was written before the crash may become visible only after the restart, so records may be delivered again.
"""

import math
from collections.abc import Mapping
from functools import partial
from typing import Any, ClassVar, Final

import trio

from trinamo.base import NodeId
from trinamo.model.requests.errors import internal_server_error, service_unavailable
from trinamo.selfcheck.simulator.checks.errors import NOT_FOUND
from trinamo.selfcheck.simulator.workloads.requests import PATIENCES_S, POLL_S, Done, WorkloadContext
from trinamo.selfcheck.simulator.workloads.streams.delivery_checker import DeliveryChecker, Record
from trinamo.selfcheck.simulator.workloads.streams.operator import Operator, is_poison
from trinamo.selfcheck.simulator.workloads.streams.server_trigger import ServerTrigger
from trinamo.selfcheck.simulator.workloads.workload import Workload, declare
from trinamo.server.triggers.checkpoints import Checkpoints
from trinamo.server.triggers.functions import FunctionFailed
from trinamo.server.triggers.shard_reader import TriggerContext
from trinamo.server.triggers.trigger import Trigger as Running
from trinamo.sim.world.clock import SimulatedClock
from trinamo.triggers import EventSourceMapping, StartingPosition

TABLE: Final = "triggering"
LIFE_MEAN_S: Final = 1.5
CALL_MEAN_S: Final = 0.01
FAILURE_RATE: Final = 0.1
WITHIN_S: Final = 25.0

MAPPING: Final = EventSourceMapping(batch_size=5, starting_position=StartingPosition.TRIM_HORIZON)


class Trigger(Workload):
    """Items with unique values, and a function that is called with their changes."""

    tables: ClassVar = (
        {
            **declare(TABLE, "k"),
            "StreamSpecification": {"StreamEnabled": True, "StreamViewType": "NEW_AND_OLD_IMAGES"},
        },
    )
    expected_errors: ClassVar = (NOT_FOUND,)

    def __init__(self, context: WorkloadContext) -> None:
        super().__init__(context)
        self.deliveries = DeliveryChecker(self, TABLE)
        self.records: list[Record] = []
        self._clock = SimulatedClock()
        self._operator = Operator(context, self.records)

    async def act(self, client: str, node: NodeId) -> None:
        await self.deliveries.write_any(client, node)

    async def responds(self) -> None:
        await self.deliveries.respond()

    def start(self, nursery: trio.Nursery, until: float) -> None:
        super().start(nursery, until)
        nursery.start_soon(self._live_again_and_again, until)

    async def _live_again_and_again(self, until: float) -> None:
        context = self.context
        with context.rng.for_task("trigger"):
            while context.now() < until:
                life_s = min(context.rng.expovariate(1 / LIFE_MEAN_S), until - context.now())
                with trio.move_on_after(life_s):
                    await self._run_trigger()
                await context.sleep(context.rng.expovariate(1 / CALL_MEAN_S))

    async def check(self) -> list[str]:
        wrong: list[str] = ["the deliveries were not checked"]
        async with trio.open_nursery() as nursery:
            nursery.start_soon(self._run_trigger)
            begin, fewest = self.context.now(), math.inf
            while self.context.now() - begin < WITHIN_S:
                await self.context.sleep(5 * POLL_S)
                wrong = await self._violations()
                if not wrong:
                    break
                if len(wrong) < fewest:  # each skip takes a while, so a long backlog needs longer
                    begin, fewest = self.context.now(), len(wrong)
            nursery.cancel_scope.cancel()
        return self._operator.violations + wrong

    async def _violations(self) -> list[str]:
        return await self.deliveries.violations(self.records)

    async def check_last(self) -> list[str]:
        """Run two tests as a user would: with a trigger of the same name, a day in several steps, and a reset."""
        wrong: list[str] = []
        for _ in range(2):
            await self.until(partial(self._control, "reset", {}))
            test = ServerTrigger(self)
            await test.create_table()
            wrong += await test.violations()
            await self.context.sleep(self.context.rng.random())  # an idle trigger reads less often
            await test.put()
            for hours in self.context.rng.choice(((23, 2), (2, 23), (9, 9, 9))):
                await self._control("clock", {"advance": f"{hours}h"})
            await test.put()
            wrong += await test.violations()
        test.stop()
        return wrong

    async def _control(self, name: str, body: dict[str, Any]) -> bool:
        return isinstance(await self.sender.control("tester", name, body, PATIENCES_S[-1]), Done)

    def _new_context(self) -> TriggerContext:
        """Return the context of a trigger that knows only the stored checkpoints."""
        return TriggerContext(
            self._ask, self._clock, self.context.wall, self.context.rng, Checkpoints(self._ask)
        )

    async def _run_trigger(self) -> None:
        trigger = Running(
            "trigger", TABLE, MAPPING, self._call, self._operator.on_failure, self._new_context()
        )
        async with trio.open_nursery() as nursery:
            nursery.start_soon(self._operator.watch, trigger._invoker.blockages)
            await trigger.run()

    async def _ask(
        self, operation: str, parameters: Mapping[str, Any], region: str | None = None
    ) -> dict[str, Any]:
        live = self.context.live()
        if not live:
            raise service_unavailable()
        perform = partial(self.context.perform, self.context.rng.choice(live), operation, dict(parameters))
        with trio.move_on_after(PATIENCES_S[-1]):
            return await perform()
        raise internal_server_error()

    async def _call(self, event: dict[str, Any], request_id: str) -> None:
        """Act as the function, which fails at its beginning or at its end."""
        rng = self.context.rng
        await self.context.sleep(rng.expovariate(1 / CALL_MEAN_S))
        self._operator.note_call(event["Records"])
        if any(map(is_poison, event["Records"])):
            raise FunctionFailed("the function cannot process one of these records")
        fate = rng.random()
        if self._operator.has_named(event["Records"]):  # a skip would rightly drop a record that fails alone
            fate = 1.0
        if fate > FAILURE_RATE / 2:
            self.records += event["Records"]
        if fate < FAILURE_RATE:
            raise FunctionFailed("the workload failed this call on purpose")
