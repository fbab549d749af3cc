"""A server frees its crashed nodes, although it rarely collects old objects."""

import gc
import weakref

import pytest

from cluster.clusters import node, running
from trinamo.base import collector


@pytest.mark.slow
async def test_a_restart_frees_the_crashed_node(autojump_clock, monkeypatch):
    monkeypatch.setattr(collector, "FROZEN_MIN", -1)  # as if this process had frozen its modules
    hosts = weakref.WeakSet()
    gc.disable()
    try:
        async with running() as cluster:
            for _ in range(6):
                hosts.add(node(cluster, "n2").host)
                await cluster.faults.crash("n2")
                await cluster.faults.restart("n2")
            assert len(hosts) <= 1
    finally:
        gc.enable()
