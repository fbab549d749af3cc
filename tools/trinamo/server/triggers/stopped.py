"""The triggers of earlier starts that no process runs now. They continue at their checkpoints if a later start has them.

Nothing shows whether such a trigger will return. So a snapshot counts its records until the user tells the server to forget it.
"""

from collections.abc import Iterable, Sequence

from trinamo.server.triggers.blockages import Blockages
from trinamo.server.triggers.checkpoints import FINISHED, Ask, Checkpoints
from trinamo.server.triggers.consumer import Consumer
from trinamo.server.triggers.declarations import Declaration
from trinamo.server.triggers.discards import Discards
from trinamo.server.triggers.stored_names import START_PREFIX
from trinamo.triggers import mapping_of


class StoppedTriggers:
    """Reads them with `ask`. `running` has the `Consumer.identity` of all others. Methods raise `ApiError`."""

    def __init__(self, ask: Ask, running: Iterable[Sequence[str | None]]) -> None:
        self._checkpoints = Checkpoints(ask)  # it knows no groups, so it takes stored names
        self._running = set(map(tuple, running))

    async def consumers(self) -> list[Consumer]:
        """Return them. The caller must load the discarded records that it uses."""
        return [await self._consumer(each) for each in await self._declarations()]

    async def forget(self, name: str) -> bool:
        """Return whether one had this name."""
        named = [each for each in await self._declarations() if each.name == name]
        for declaration in named:
            await self._checkpoints.delete_declaration(declaration)
        return bool(named)

    async def _declarations(self) -> list[Declaration]:
        stored = await self._checkpoints.read_declarations()
        return [each for each in stored if (each.stored_name, each.source.account) not in self._running]

    async def _consumer(self, declaration: Declaration) -> Consumer:
        checkpoints, stored_name, source = self._checkpoints, declaration.stored_name, declaration.source
        has_start = await checkpoints.read(stored_name, START_PREFIX + source.table) == FINISHED

        def position(stream_arn: str, shard_id: str | None) -> str | None:
            if declaration.starts_at_latest and not has_start:  # it will begin after the present records
                return FINISHED
            return checkpoints.known(stored_name, shard_id or stream_arn)

        return Consumer(
            name=declaration.name,
            stored_name=stored_name,
            table=source.table,
            account=source.account,
            region=source.region,
            mapping=mapping_of(filters=declaration.filters),
            position=position,
            discards=Discards(stored_name, checkpoints),
            blockages=Blockages(declaration.name),
        )
