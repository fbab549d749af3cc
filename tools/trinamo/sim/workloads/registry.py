"""All workloads, by the names that users give."""

from collections.abc import Mapping
from typing import Final

from trinamo.sim.workloads.append import Append
from trinamo.sim.workloads.backup import Backup
from trinamo.sim.workloads.bank import Bank
from trinamo.sim.workloads.batch import Batch
from trinamo.sim.workloads.clock import Clock
from trinamo.sim.workloads.copy import Copy
from trinamo.sim.workloads.counter import Counter
from trinamo.sim.workloads.disturbed import Disturbed
from trinamo.sim.workloads.eventual import Eventual
from trinamo.sim.workloads.funds import Funds
from trinamo.sim.workloads.index import Index
from trinamo.sim.workloads.kinesis import Kinesis
from trinamo.sim.workloads.query import Query
from trinamo.sim.workloads.queue import Queue
from trinamo.sim.workloads.regions import Regions
from trinamo.sim.workloads.register import Register
from trinamo.sim.workloads.scaling import Scaling
from trinamo.sim.workloads.scan import Scan
from trinamo.sim.workloads.stock import Stock
from trinamo.sim.workloads.stream import Stream
from trinamo.sim.workloads.strong import Strong
from trinamo.sim.workloads.tables import Tables
from trinamo.sim.workloads.tenants import Tenants
from trinamo.sim.workloads.throttling import Throttling
from trinamo.sim.workloads.transact import Transact
from trinamo.sim.workloads.trigger import Trigger
from trinamo.sim.workloads.ttl import Ttl
from trinamo.sim.workloads.unique import Unique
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
}
