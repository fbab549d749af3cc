"""The interface of auto scaling: reads and changes the scalable targets of an account."""

from collections.abc import Sequence
from typing import TYPE_CHECKING, NamedTuple, Protocol

from trinamo.gateway.caller import Caller
from trinamo.model.scaling.targets import ScalableTarget

if TYPE_CHECKING:
    from trinamo.model.scaling.changes import Alter


class Edit(NamedTuple):
    """A change of the target for the `capacity` of a table or of its index; `index_name` is empty for the table itself.

    The other replicas of a global table follow it, unless it names the `region` of one.
    """

    table: str
    index_name: str
    capacity: str
    alter: "Alter"
    region: str | None = None


class Scaling(Protocol):
    """The scalable targets of all accounts and Regions."""

    async def targets(self, caller: Caller) -> Sequence[ScalableTarget]:
        """Return the targets of an account and Region."""
        ...

    async def history(self, caller: Caller) -> Sequence[ScalableTarget]:
        """Return the targets of an account and Region, including deregistered ones, with their recent activities."""
        ...

    def is_scaling(self, target: ScalableTarget) -> bool:
        """Whether an update of the capacity that a target scales is in progress."""
        ...

    async def change(self, caller: Caller, edits: Sequence[Edit]) -> Sequence[ScalableTarget | None]:
        """Make all edits or none, and return their results. Raises their errors.

        In settled mode it returns when the capacity is within new limits.
        """
        ...
