"""All workloads, by the names that users give."""

from collections.abc import Mapping
from typing import Final

from trinamo.sim.workloads.items.append import Append
from trinamo.sim.workloads.items.batch import Batch
from trinamo.sim.workloads.items.blackout import Blackout
from trinamo.sim.workloads.items.counter import Counter
from trinamo.sim.workloads.items.eventual import Eventual
from trinamo.sim.workloads.items.power import Power
from trinamo.sim.workloads.items.register import Register
from trinamo.sim.workloads.items.ttl import Ttl
from trinamo.sim.workloads.items.unique import Unique
from trinamo.sim.workloads.items.writes import Writes
from trinamo.sim.workloads.layers.disturbed import Disturbed
from trinamo.sim.workloads.layers.sandboxes import Sandboxes
from trinamo.sim.workloads.layers.tenants import Tenants
from trinamo.sim.workloads.queries.index import Index
from trinamo.sim.workloads.queries.query import Query
from trinamo.sim.workloads.queries.queue import Queue
from trinamo.sim.workloads.queries.scan import Scan
from trinamo.sim.workloads.queries.stock import Stock
from trinamo.sim.workloads.regions.regions import Regions
from trinamo.sim.workloads.regions.strong import Strong
from trinamo.sim.workloads.streams.copy import Copy
from trinamo.sim.workloads.streams.kinesis import Kinesis
from trinamo.sim.workloads.streams.stream import Stream
from trinamo.sim.workloads.streams.trigger import Trigger
from trinamo.sim.workloads.tables.backup import Backup
from trinamo.sim.workloads.tables.clock import Clock
from trinamo.sim.workloads.tables.resets import Resets
from trinamo.sim.workloads.tables.rewinds import Rewinds
from trinamo.sim.workloads.tables.scaling import Scaling
from trinamo.sim.workloads.tables.snapshots import Snapshots
from trinamo.sim.workloads.tables.tables import Tables
from trinamo.sim.workloads.tables.throttling import Throttling
from trinamo.sim.workloads.transactions.bank import Bank
from trinamo.sim.workloads.transactions.conflicts import Conflicts
from trinamo.sim.workloads.transactions.funds import Funds
from trinamo.sim.workloads.transactions.transact import Transact
from trinamo.sim.workloads.workload import Workload

WORKLOADS: Final[Mapping[str, type[Workload]]] = {
    "append": Append,
    "bank": Bank,
    "batch": Batch,
    "counter": Counter,
    "eventual": Eventual,
    "funds": Funds,
    "index": Index,
    "kinesis": Kinesis,
    "query": Query,
    "queue": Queue,
    "register": Register,
    "scan": Scan,
    "stock": Stock,
    "stream": Stream,
    "tables": Tables,
    "transact": Transact,
    "trigger": Trigger,
    "ttl": Ttl,
    "unique": Unique,
    "backup": Backup,  # a new one goes last: tests give each the seed of its position
    "copy": Copy,
    "throttling": Throttling,
    "disturbed": Disturbed,
    "regions": Regions,
    "scaling": Scaling,
    "tenants": Tenants,
    "strong": Strong,
    "clock": Clock,
    "resets": Resets,
    "sandboxes": Sandboxes,
    "power": Power,
    "blackout": Blackout,
    "writes": Writes,
    "conflicts": Conflicts,
    "rewinds": Rewinds,
    "snapshots": Snapshots,
}
