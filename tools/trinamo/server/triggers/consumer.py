"""What a snapshot needs to know of a trigger."""

from collections.abc import Callable

import attrs

from trinamo.server.triggers.blockages import Blockages
from trinamo.server.triggers.discards import Discards
from trinamo.triggers import EventSourceMapping


@attrs.frozen(kw_only=True)
class Consumer:
    """A trigger as a consumer of its table's streams. `account` and `region` are None if it names none."""

    name: str
    stored_name: str
    table: str
    account: str | None
    region: str | None
    mapping: EventSourceMapping
    position: Callable[[str, str | None], str | None]
    """Gets a stream's ARN, and a shard's ID or None for the whole stream. Returns where the unprocessed records begin, in the
    form of a checkpoint. It sends no request."""
    discards: Discards
    blockages: Blockages

    @property
    def identity(self) -> tuple[str, str | None]:
        """Unlike the name, this stays the same from one start to the next. Sandboxes differ only in their accounts."""
        return self.stored_name, self.account
