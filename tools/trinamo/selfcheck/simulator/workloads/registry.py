"""All workloads, by the names that users give."""

from collections.abc import Mapping
from typing import Final

from trinamo.selfcheck.simulator.workloads.items.append import Append
from trinamo.selfcheck.simulator.workloads.items.batch import Batch
from trinamo.selfcheck.simulator.workloads.items.blackout import Blackout
from trinamo.selfcheck.simulator.workloads.items.counter import Counter
from trinamo.selfcheck.simulator.workloads.items.eventual import Eventual
from trinamo.selfcheck.simulator.workloads.items.power import Power
from trinamo.selfcheck.simulator.workloads.items.register import Register
from trinamo.selfcheck.simulator.workloads.items.ttl import Ttl
from trinamo.selfcheck.simulator.workloads.items.unique import Unique
from trinamo.selfcheck.simulator.workloads.items.writes import Writes
from trinamo.selfcheck.simulator.workloads.layers.disturbed import Disturbed
from trinamo.selfcheck.simulator.workloads.layers.sandboxes import Sandboxes
from trinamo.selfcheck.simulator.workloads.layers.tenants import Tenants
from trinamo.selfcheck.simulator.workloads.queries.index import Index
from trinamo.selfcheck.simulator.workloads.queries.query import Query
from trinamo.selfcheck.simulator.workloads.queries.queue import Queue
from trinamo.selfcheck.simulator.workloads.queries.scan import Scan
from trinamo.selfcheck.simulator.workloads.queries.stock import Stock
from trinamo.selfcheck.simulator.workloads.regions.regions import Regions
from trinamo.selfcheck.simulator.workloads.regions.strong import Strong
from trinamo.selfcheck.simulator.workloads.streams.copy import Copy
from trinamo.selfcheck.simulator.workloads.streams.discard import Discard
from trinamo.selfcheck.simulator.workloads.streams.kinesis import Kinesis
from trinamo.selfcheck.simulator.workloads.streams.stream import Stream
from trinamo.selfcheck.simulator.workloads.streams.trigger import Trigger
from trinamo.selfcheck.simulator.workloads.tables.background import Background
from trinamo.selfcheck.simulator.workloads.tables.backup import Backup
from trinamo.selfcheck.simulator.workloads.tables.clock import Clock
from trinamo.selfcheck.simulator.workloads.tables.resets import Resets
from trinamo.selfcheck.simulator.workloads.tables.rewinds import Rewinds
from trinamo.selfcheck.simulator.workloads.tables.scaling import Scaling
from trinamo.selfcheck.simulator.workloads.tables.snapshots import Snapshots
from trinamo.selfcheck.simulator.workloads.tables.tables import Tables
from trinamo.selfcheck.simulator.workloads.tables.throttling import Throttling
from trinamo.selfcheck.simulator.workloads.transactions.bank import Bank
from trinamo.selfcheck.simulator.workloads.transactions.conflicts import Conflicts
from trinamo.selfcheck.simulator.workloads.transactions.funds import Funds
from trinamo.selfcheck.simulator.workloads.transactions.transact import Transact
from trinamo.selfcheck.simulator.workloads.workload import Workload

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
    "discard": Discard,
    "background": Background,
}
