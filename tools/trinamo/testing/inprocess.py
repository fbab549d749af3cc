"""Deprecated: the old name of `trinamo.testing.in_process`."""

from trinamo.testing.in_process import (
    BadControlRequest,
    BadMapping,
    Mode,
    TestClock,
    Trigger,
    TrioCluster,
    cluster,
)

__all__ = ["BadControlRequest", "BadMapping", "Mode", "TestClock", "Trigger", "TrioCluster", "cluster"]
