"""The configuration of a cluster in one process, as the flags of `trinamo dev` give it.

Every `Config` is valid: an invalid value or combination raises `ValueError` when the object is created. The error is
one line with the names of the flags.
"""

import re
import sys
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final, Literal

import attrs

from trinamo.access.aliases import Alias
from trinamo.base import NodeId, StorageError
from trinamo.base.byte_sizes import size_text
from trinamo.gateway.memory_budget import COPIES, DEFAULT_SIZE
from trinamo.model.requests.limits import PARTITION_WRITE_UNITS, REQUEST_SIZE_MAX
from trinamo.node.settings import NodeSettings
from trinamo.ring import REPLICATION_FACTOR
from trinamo.s3.choice import StoreChoice, open_store
from trinamo.server.durability import survived_crash
from trinamo.server.remote import Remote
from trinamo.server.triggers.triggers import TriggerSpec
from trinamo.triggers.members import SCHEMES
from trinamo.usage.prices import PRICES, Prices
from trinamo.world import Durability

if TYPE_CHECKING:
    from trinamo.gateway.http.sigv4 import Credentials
    from trinamo.gateway.transaction_conflicts import HeldItems
    from trinamo.node.node import NodeConfig
    from trinamo.supervisor.loop.kinesis_sink import Sink
    from trinamo.world import Clock

Transport = Literal["memory", "tcp"]
Mode = Literal["settled", "realistic"]
Wording = Literal["older", "newer", "dynamodb-local"]

NODES_MAX: Final = 16
"""All nodes share one event loop, and each has its own store, so more nodes would only be slower."""

PARTITIONS_MAX: Final = 1_000
"""Initial partitions of a table. DynamoDB's quota of 40,000 write units needs 40."""

MEMORY_MIN: Final = COPIES * REQUEST_SIZE_MAX

_NODE: Final = NodeSettings()
"""It has the defaults of the settings that nodes use."""

# The regions that a signature may name (`trinamo.gateway.http.protocol`).
_REGION: Final = re.compile(r"[A-Za-z0-9_-]{1,64}")

_ORIGIN: Final = re.compile(r"[a-zA-Z][a-zA-Z0-9+.-]*://[^/\s]+|null|\*")  # RFC 6454; `null` is that of files
_HOST: Final = re.compile(r"[^\s:/]+")


def _durability(config: Config) -> Durability:
    return Durability.MEMORY if config.data is None else Durability.FSYNC


def _history_bytes(config: Config) -> int:
    """Return as much as streams get in memory, and more on a disk."""
    return _NODE.history_bytes_max if config.data is None else 8 << 30


def _split_heat(config: Config) -> int:
    """Return a partition's limit where it matters. Otherwise splits would only cost time: all partitions share a processor."""
    return config.partition_limit if config.mode == "realistic" or config.throttling else 0


@attrs.frozen(kw_only=True)
class Config:
    """The settings of a cluster."""

    nodes: int = 3
    """The number of nodes of a new cluster. One with a data directory knows its nodes."""
    one_node_reason: str | None = None
    """Names the setting with which a test suite has chosen one node. Faults and changes of nodes are then rejected."""
    replicas: int = REPLICATION_FACTOR
    """The number of replicas of each partition in a new cluster. With fewer nodes, each node has one."""
    partitions: int = _NODE.partitions
    """The initial number of partitions of each table."""
    spread_leaders: bool = False
    processes: bool = False
    """Whether each node runs in a process of its own."""
    shared: bool = False
    """Whether all accounts and regions share one namespace of tables."""
    shared_account: str = _NODE.shared_account
    """The account in the ARNs of that namespace. Only clusters in tests choose it."""
    one_account: bool = False
    """Whether all accounts have the tables of `shared_account`, while Regions stay apart. Only clusters in tests choose it."""
    data: Path | None = None
    """The data directory, with a subdirectory for each node. None keeps all data in memory."""
    transport: Transport = "memory"
    durability: Durability = attrs.field(default=attrs.Factory(_durability, takes_self=True))
    mode: Mode = "settled"
    throttling: bool = False
    """Whether requests beyond the capacity of a table, an index or a partition are refused (docs/dynamodb/capacity.md)."""
    partition_limit: int = _NODE.partition_limit
    """The write units a second that a partition accepts with `throttling`. It accepts three times as many read units."""
    transaction_conflicts: bool = False
    """Whether requests conflict with a running transaction within one partition too (docs/dynamodb/transactions.md)."""
    region: str = "us-east-1"
    """The region of requests without one."""
    project_regions: tuple[str, ...] = ()
    """The Regions in which the user's project has its tables, beginning with the `home_region`."""
    found_region: str | None = None
    """The Region of the project's tables for which no template names one. A data directory records it."""
    aliases: tuple[Alias, ...] = ()
    """The project's tables that clients without a Region reach too."""
    init_files: dict[str, str] = attrs.field(factory=dict, eq=False)
    """The version of each file of `--init` at the start."""
    seed: int | None = None
    auth: "Credentials | None" = attrs.field(default=None, repr=False)
    """The access keys that may sign requests. Without them signatures are not checked."""
    cors: tuple[str, ...] = ()
    """The origins whose web pages may use the server, besides those of this machine."""
    allowed_hosts: tuple[str, ...] = ()
    """The names by which browsers may use the server, besides those that no web page can own."""
    local_probes: bool = attrs.field(default=False, kw_only=True)
    """Whether health checks get the responses of DynamoDB Local."""
    update_tables: bool = False
    """Whether the start changes existing tables to match those of `--init`."""
    wording: Wording = "newer"
    """DynamoDB has two generations of some error texts (`trinamo.model.requests.errors`). DynamoDB Local's are the newer ones,
    except for one (`trinamo.server.launch.local_errors`)."""
    memory: int = DEFAULT_SIZE
    """The limit in bytes for requests and answers, over all connections (`trinamo.gateway.memory_budget`)."""
    shard_hours: float = _NODE.shard_s / 3600
    """How long a shard of a stream stays open."""
    stream_bytes: int = _NODE.feed_bytes_max
    """The limit for the total size of all change feeds, from which streams and global indexes are read."""
    history_bytes: int = attrs.field(default=attrs.Factory(_history_bytes, takes_self=True))
    """The limit for the total size of the earlier versions of items, which point-in-time recovery keeps."""
    split_bytes: int = _NODE.split_bytes
    """A partition is split when its items are larger than this together."""
    split_heat: int = attrs.field(default=attrs.Factory(_split_heat, takes_self=True))
    """A partition is split when it has had more writes a second than this for some time, or three times as many reads. 0
    turns this off."""
    replace_after_s: float = _NODE.replace_after_s
    """The replicas of a node that is down for so long are rebuilt on other nodes."""
    kinesis_endpoint: str | None = None
    """The URL of the Kinesis service to which destinations of tables are sent."""
    default_sink: "Sink | None" = None
    """Receives the records of destinations if there is no such URL."""
    s3: StoreChoice = None
    """The buckets of exports and imports: a directory, the URL of an S3 server, or a store."""
    triggers: tuple[TriggerSpec, ...] = ()
    """The triggers of the command line."""
    prices: Prices = PRICES
    """For estimates of cost (docs/dynamodb/usage.md)."""
    chaos_rate: float = 0.0
    """The share of requests that chaos tries to disturb (docs/bugs/chaos.md)."""
    chaos_seed: int | None = None
    """Seeds chaos and faults. They do not draw from `seed`, because elections take numbers from that one at any time."""
    upstream: Remote | None = None
    """The engine that stores the data, in place of nodes."""
    compare: Remote | None = None
    """The endpoint that gets each request too, for a comparison of the answers."""
    advice: bool = False
    """Whether the adviser watches from the start (docs/bugs/adviser.md)."""

    def __attrs_post_init__(self) -> None:
        _check_count("--nodes", self.nodes, NODES_MAX)
        if self.processes and sys.platform == "win32":
            raise ValueError("--processes does not work on Windows: leave it out, or use WSL or a container")
        if self.processes and self.nodes < REPLICATION_FACTOR:
            raise ValueError(
                f"--processes needs --nodes {REPLICATION_FACTOR} or more, so that the cluster survives the loss "
                "of a node"
            )
        _check_choice("--replicas", str(self.replicas), ("3", "5"))
        _check_count("--partitions", self.partitions, PARTITIONS_MAX)
        if not self.shard_hours > 0:
            raise ValueError(f"--shard-hours must be more than 0, not {self.shard_hours:g}")
        if self.stream_bytes < 1:
            raise ValueError(f"--stream-bytes must be at least 1, not {self.stream_bytes}")
        if self.history_bytes < 1:
            raise ValueError(f"--history-bytes must be at least 1, not {self.history_bytes}")
        if self.split_bytes < 1:
            raise ValueError(f"--split-bytes must be at least 1, not {self.split_bytes}")
        _check_count("--partition-limit", self.partition_limit, PARTITION_WRITE_UNITS)
        if self.partition_limit != PARTITION_WRITE_UNITS and not self.throttling:
            raise ValueError("--partition-limit needs --throttling")
        if self.transaction_conflicts and self.processes:
            raise ValueError("--transaction-conflicts needs all nodes in one process: leave out --processes")
        if self.split_heat < 0:
            raise ValueError(f"--split-heat must be at least 0, not {self.split_heat}")
        if not self.replace_after_s > 0:
            raise ValueError(f"--replace-after must be more than 0, not {self.replace_after_s:g}")
        if self.kinesis_endpoint is not None and not self.kinesis_endpoint.startswith(SCHEMES):
            raise ValueError(
                f"--kinesis-endpoint must be a URL that begins with http, not {self.kinesis_endpoint!r}"
            )
        if not 0 <= self.chaos_rate <= 1:
            raise ValueError(f"--chaos-rate must be from 0 to 1, not {self.chaos_rate:g}")
        open_store(self.s3)
        if self.memory < MEMORY_MIN:
            raise ValueError(
                f"--memory must be at least {size_text(MEMORY_MIN)}, four times the largest request,"
                f" not {self.memory:,} bytes"
            )
        for origin in self.cors:
            if not _ORIGIN.fullmatch(origin):
                raise ValueError(
                    f"--cors must be an origin, such as https://example.com, or *, not {origin!r}"
                )
        for host in self.allowed_hosts:
            if not _HOST.fullmatch(host):
                raise ValueError(f"--allowed-host must be a name without a port, not {host!r}")
        _check_choice("--transport", self.transport, ("memory", "tcp"))
        _check_choice("--mode", self.mode, ("settled", "realistic"))
        _check_choice("--wording", self.wording, ("older", "newer", "dynamodb-local"))
        if self.data is None and self.durability is not Durability.MEMORY:
            raise ValueError(f"--durability {self.durability.value} needs a directory: --data DIR")
        if self.data is not None and self.durability is Durability.MEMORY:
            raise ValueError("--durability with --data must be os or fsync")
        if not _REGION.fullmatch(self.region):
            raise ValueError(f"{self.region!r} is not a valid Region name")
        if self.upstream is None:
            _check_storage_engine()

    def require_several_nodes(self, what: str, error: type[Exception]) -> None:
        """Raise `error` if a test suite has chosen one node."""
        if self.one_node_reason is not None:
            raise error(f"{what} needs several nodes, but {self.one_node_reason}")

    def make_held_items(self, clock: "Clock") -> "HeldItems | None":
        """Return what the nodes of one process share for `transaction_conflicts`."""
        if not self.transaction_conflicts:
            return None
        from trinamo.gateway.transaction_conflicts import HeldItems

        return HeldItems(clock)

    def node_config(self, *, alone: bool = False, **more: Any) -> "NodeConfig":
        """Return the settings of each node. A field with the same name in both classes is passed on as it is.

        `alone` is for `trinamo node`, whose one node has the limit for history to itself. `more` are further fields.
        """
        from trinamo.node.kinesis import sink_of
        from trinamo.node.node import NodeConfig

        same = attrs.fields_dict(NodeConfig).keys() & attrs.fields_dict(Config).keys()
        is_one_process = not (self.processes or alone)
        return NodeConfig(
            **{name: getattr(self, name) for name in same},
            settled=self.mode == "settled",
            keeps_spares=self.data is None
            and is_one_process
            and self.mode == "settled"
            and not self.throttling,
            isolated=self.auth is not None and not self.shared,
            shard_s=self.shard_hours * 3600,
            feed_bytes_max=self.stream_bytes // self.nodes,
            history_bytes_max=self.history_bytes // (1 if alone else self.nodes),
            sink=sink_of(self.kinesis_endpoint, self.default_sink),
            object_store=open_store(self.s3),
            **more,
        )

    @property
    def node_ids(self) -> tuple[NodeId, ...]:
        """The ids of the nodes of a new cluster: n1, n2, …"""
        return tuple(NodeId(f"n{number}") for number in range(1, self.nodes + 1))

    @property
    def home_region(self) -> str:
        """The Region in which the console opens."""
        return next(iter(self.project_regions), self.region)

    @property
    def is_remote(self) -> bool:
        """Whether requests reach another endpoint."""
        return self.upstream is not None or self.compare is not None

    def summary(self, count: int) -> str:
        """Return a summary of a cluster with this number of nodes, for the line that reports that it is ready: `3 nodes, in memory`."""
        if self.upstream is not None:
            return f"upstream {self.upstream.target}"
        nodes = "1 node" if count == 1 else f"{count} nodes"
        if self.data is None:
            compared = "" if self.compare is None else f", compared with {self.compare.target}"
            return f"{nodes}, in memory{compared}"
        crash = survived_crash(self.data, self.durability)
        return f"{nodes}, in {self.data}, writes survive a {crash} crash"


def _check_storage_engine() -> None:
    from trinamo.lsm.choice import choose_engine

    try:
        choose_engine()
    except StorageError as error:
        raise ValueError(str(error)) from error


def _check_count(flag: str, count: int, count_max: int) -> None:
    if not 1 <= count <= count_max:
        raise ValueError(f"{flag} must be from 1 to {count_max}, not {count}")


def _check_choice(flag: str, value: str, allowed: tuple[str, ...]) -> None:
    if value not in allowed:
        raise ValueError(f"{flag} must be {' or '.join(allowed)}, not {value!r}")
