"""Empties the partitions of spares (docs/design/spares.md).

A reset does this before it responds. `CatalogCleanup` repeats it, in case the node of the reset has failed.
"""

from collections.abc import Iterable
from functools import partial
from typing import Final

from trinamo.base import OperatingError
from trinamo.base.log import Logger
from trinamo.cluster import Catalog, PartitionRecord, Router, TableRecord
from trinamo.cluster.tasks import for_each
from trinamo.partition.messages.renewal import Renew
from trinamo.partition.state.settings import encode_settings
from trinamo.supervisor.feed.partition_settings import settings_of
from trinamo.world import Clock, move_on_at

RENEWAL_MAX_S: Final = 1.0  # a renewal takes a millisecond, unless its partition has lost its quorum

_log = Logger("trinamo.cluster")


async def renew_spares(catalog: Catalog, router: Router, clock: Clock, spares: Iterable[TableRecord]) -> None:
    """Empty spares, and remove those for which that fails. Raises operating errors of the catalog."""
    left = {route.partition: (spare, route) for spare in spares for route in spare.all_partitions}
    if not left:
        return

    async def renew(part: tuple[TableRecord, PartitionRecord]) -> None:
        spare, route = part
        settings = settings_of(spare, route)
        request = Renew(route.epoch, encode_settings(settings) if settings.consumers else b"")
        if (await router.call(route, request)).done:
            del left[route.partition]

    try:
        if not await move_on_at(
            clock, clock.monotonic() + RENEWAL_MAX_S, partial(for_each, left.values(), renew)
        ):
            _log.info("spare not emptied in time", limit_s=RENEWAL_MAX_S)
    except OperatingError as error:
        _log.info("spare not emptied", reason=str(error))
    if failed := {spare.table_id for spare, _ in left.values()}:
        await catalog.remove(lambda table: table.is_spare and table.table_id in failed)
