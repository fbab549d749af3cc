"""The fault `crash_at`: crashes the first node that reaches a step.

1. Failpoints belong to one run of a node. A request can outlive its node, and must not crash the restarted node.
2. A crash point does not know whose request has reached it. So the fault never fires while the server has sandboxes.
"""

from collections.abc import Callable, Sequence

from trinamo.base import OutcomeUnknown
from trinamo.faults import Faults, Kind
from trinamo.faults.steps import STEPS
from trinamo.node.node import Node
from trinamo.world.failpoints import NoFailpoints


class StepCrashes(NoFailpoints):
    """The failpoints of one run of a node."""

    def __init__(
        self, faults: Faults, nodes: Callable[[], Sequence[Node]], has_sandboxes: Callable[[], bool]
    ) -> None:
        self._faults = faults
        self._nodes = nodes
        self._has_sandboxes = has_sandboxes
        self.has_crashed = False
        self.update()

    def update(self) -> None:
        """Follow a change of the faults. Without a fault, a crash point only calls a built-in function."""
        self._armed = [each for each in self._faults.of_kind(Kind.STEP) if not each.fired]
        self.crash_point = self._reach if self._armed else NoFailpoints.crash_point

    def _reach(self, point: str) -> None:
        for fault in self._armed:
            if fault.fired or STEPS[fault.fields["step"]].point != point:
                continue
            node = next((each for each in self._nodes() if each.world.failpoints is self), None)
            if self._has_sandboxes():
                fault.needs = "a server without sandboxes"
            elif node is not None and fault.fires():
                fault.crashed, fault.needs = node.id, None
                self.has_crashed = True
                node.crash()
                # A coordinator runs in the task of its request, where nothing catches `Crashed`.
                raise OutcomeUnknown(f"{node.id} has crashed")


def has_crashed_at_step(node: Node) -> bool:
    failpoints = node.world.failpoints
    return isinstance(failpoints, StepCrashes) and failpoints.has_crashed
