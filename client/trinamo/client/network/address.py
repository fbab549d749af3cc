"""The address of a client, by which transactions recognize the tables of other databases."""

from typing import Final

import attrs

IN_PROCESS: Final = "an in-process cluster"


@attrs.frozen
class Address:
    """Where a client's requests go. `cluster` is the ID of an in-process cluster. The `caller` may select an account."""

    endpoint: str
    region: str | None
    cluster: int | None = None
    caller: object = attrs.field(default=None, repr=False)

    def __str__(self) -> str:
        return f"{self.endpoint} ({self.region})" if self.region else self.endpoint
