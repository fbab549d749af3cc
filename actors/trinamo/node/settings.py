"""The plain settings of a node. The command line reads their defaults without importing a whole node."""

from typing import Final

import attrs

from trinamo.gateway.caller import DEFAULT_ACCOUNT

SPLIT_BYTES: Final = 10 << 30  # DynamoDB: a partition has up to 10 GB


@attrs.frozen(kw_only=True)
class NodeSettings:
    """The settings that all nodes of a cluster share."""

    partitions: int = 1
    spread_leaders: bool = False
    settled: bool = True
    throttling: bool = False
    partition_limit: int = 1_000  # DynamoDB: the write units of a partition in a second
    shared: bool = False
    shared_account: str = DEFAULT_ACCOUNT
    one_account: bool = False
    isolated: bool = False
    """Whether accounts are refused the tables of others (`trinamo.gateway.isolation`)."""
    shard_s: float = 4 * 3600.0  # DynamoDB: a shard is open for about 4 hours
    feed_bytes_max: int = 256 << 20
    """The limit for the change feeds of all replicas of one node."""
    history_bytes_max: int = 256 << 20
    """The same for their histories, from which tables are restored."""
    split_bytes: int = SPLIT_BYTES
    split_heat: int = 0  # no partition is split by heat
    replace_after_s: float = 300.0
    """The replicas of a node that is silent for so long are rebuilt on other nodes."""
    keeps_spares: bool = False
    """Whether a reset keeps partitions for new tables (docs/design/spares.md). Never with a data directory."""
