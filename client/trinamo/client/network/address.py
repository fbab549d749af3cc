"""The address of a client, by which transactions recognize the tables of other databases."""

from typing import Final

import attrs

IN_PROCESS: Final = "an in-process cluster"


@attrs.frozen
class Address:
    """Where a client's requests go. `target` is the ID of an in-process target. The `caller` may select an account."""

    endpoint: str
    region: str | None
    target: int | None = None
    caller: object = attrs.field(default=None, repr=False)
    is_cluster: bool = False
    """Whether the target is a whole cluster. One node or a proxy may lead to the tables of any other target."""

    def __str__(self) -> str:
        return f"{self.endpoint} ({self.region})" if self.region else self.endpoint
