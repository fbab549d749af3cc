"""The settings that a template declares, or may declare, without a value that is known here."""

from enum import Enum, auto
from typing import NamedTuple


class Setting(Enum):
    """A part of a table that is compared with its template."""

    KEY = auto()
    LSI = auto()
    GSI = auto()
    VECTOR_INDEX = auto()
    BILLING_MODE = auto()
    CAPACITY = auto()
    ON_DEMAND_LIMIT = auto()
    WARM_THROUGHPUT = auto()
    SCALING = auto()
    STREAM = auto()
    TTL = auto()
    TABLE_CLASS = auto()
    ENCRYPTION = auto()
    PROTECTION = auto()
    RECOVERY = auto()
    TAG = auto()
    STREAM_TAG = auto()
    POLICY = auto()
    STREAM_POLICY = auto()
    INSIGHTS = auto()
    REPLICA = auto()
    STRONG_REPLICAS = auto()
    SETTINGS_REPLICATION = auto()


class Unknown(NamedTuple):
    """A setting that an existing table keeps as it is."""

    setting: Setting
    name: str | None = None
    """The key of one tag, or the name of one GSI. None stands for all."""
    replica: str | None = None
    """The Region of one replica. None stands for all."""
    only_adds: bool = False
    """Whether the unknown part can only add to the declaration. Then the declared values are still compared."""
