"""What the writes of other Regions consume in a replica: for the meter and, with throttling, for the replica's capacity.

1. A write counts once, when it wins. One that loses, and the copy that fills a new replica, cost nothing.
2. As on AWS, the table consumes replicated write units, and its indexes consume ordinary ones.
3. Replication is never throttled itself. It takes the capacity that the replica's own requests would have.
4. A strong table has no metric of latency, and the Region of a request has paid for its own write.
"""

from collections.abc import Sequence
from itertools import compress
from typing import TYPE_CHECKING, Final

from trinamo.cluster import TableRecord
from trinamo.gateway.charging import item_charge, write_charges
from trinamo.gateway.clustered.table_states import table_of
from trinamo.gateway.database import Delete, Put, Table, Written
from trinamo.gateway.operations.common.pauses import before_decoding
from trinamo.model.requests.capacity import write_units
from trinamo.partition.messages.replication import Replicate, Replicated
from trinamo.partition.state.stamps import made_at, writer_of
from trinamo.throttling.messages import Charge as Debit
from trinamo.usage.charges import (
    REPLICATED_ITEMS,
    REPLICATED_WRITE_UNITS,
    REPLICATION_SECONDS,
    Charge,
    Resource,
)
from trinamo.usage.meter import Meter
from trinamo.world import Timeline

if TYPE_CHECKING:
    from trinamo.throttling.limiter import RateLimiter

OPERATION: Final = "Replication"


async def charge_replicated(
    meter: Meter,
    limiter: "RateLimiter | None",
    source: TableRecord,
    target: TableRecord,
    request: Replicate,
    answer: Replicated,
    timeline: Timeline,
) -> None:
    """Charge for the rows of a request that the `target` has just applied."""
    if source.is_journal:
        answer = _without_own_writes(request, answer, target.region)
    rows = [request.rows[at] for at, _ in answer.applied]
    if not rows:
        return
    if not source.is_journal:
        delays = sum(timeline.elapsed(made_at(stamp)) for *_, stamp in rows) / 1e6
        for measure, amount in (REPLICATED_ITEMS, len(rows)), (REPLICATION_SECONDS, delays):
            meter.add(Charge(Resource(source.address), measure, amount, detail=target.region), OPERATION)
    table = table_of(target)
    if table.indexes is None or not answer.replaced:
        keys, units = [row[0] for row in rows], [write_units(size) for _, size in answer.applied]
        meter.add(item_charge(table, REPLICATED_WRITE_UNITS, keys, units), OPERATION)
        debits = (
            [] if limiter is None else [Debit(None, k, True, n) for k, n in zip(keys, units, strict=True)]
        )
    else:
        debits = []
        for (key, size, item, _), (old_size, old) in zip(rows, answer.replaced, strict=True):
            write = Delete(key) if item is None else Put(key, item, size)
            written = Written(True, old_size, size, old)
            debits += await _charge_with_indexes(meter, table, write, written, throttles=limiter is not None)
    if limiter is not None:
        await limiter.debit(target.table_id, debits)


def _without_own_writes(request: Replicate, answer: Replicated, region: str) -> Replicated:
    others = [writer_of(request.rows[at][3]) != region for at, _ in answer.applied]
    return Replicated(
        answer.complete, tuple(compress(answer.applied, others)), tuple(compress(answer.replaced, others))
    )


async def _charge_with_indexes(
    meter: Meter, table: Table, write: Put | Delete, written: Written, *, throttles: bool
) -> Sequence[Debit]:
    await before_decoding(written.old)
    await before_decoding(write.item if isinstance(write, Put) else None)
    _, (own, *of_indexes) = write_charges(table, write, written)
    for each in own._replace(measure=REPLICATED_WRITE_UNITS), *of_indexes:
        meter.add(each, OPERATION)
    if not throttles:
        return ()
    from trinamo.gateway.throttled.charges import of_write

    return await of_write(table, write, written)
