"""A start imports nothing that takes long and is rarely used."""

import subprocess
import sys

import pytest

RARELY_USED = {
    "asyncio",
    "pytest",
    "rich",
    "structlog",
    "yaml",
    "trinamo.client",
    "trinamo.partiql",
    "trinamo.gateway.operations.registry",
    "trinamo.templates",
}
PROGRAM = """
import sys
import trinamo.cli.serve.dev, trinamo.server.launch.serve
from trinamo.testing import cluster_in_thread

with cluster_in_thread() as cluster:
    cluster.request("ListTables", {})
    cluster.reset()
    print(*sys.modules)
    print(cluster.request("DescribeLimits", {}))
"""


@pytest.mark.slow
def test_a_start_leaves_what_is_rarely_used_to_its_first_use():
    ended = subprocess.run([sys.executable, "-c", PROGRAM], capture_output=True, text=True, check=True)
    modules, limits = ended.stdout.splitlines()
    assert RARELY_USED & set(modules.split()) == set()
    assert "AccountMaxReadCapacityUnits" in limits


SETTINGS_OF_THE_COLLECTOR = """
import gc
gc.set_threshold(900, 11, 12)
gc.freeze()
collections = []
from trinamo.base.collector import importing
gc.callbacks.append(lambda phase, details: collections.append(details))
gc.collect()
collections.clear()
from trinamo.testing import cluster_in_thread
print(len(collections) < 10, gc.get_threshold(), gc.get_freeze_count() > 1000)
"""


@pytest.mark.slow
def test_the_import_pauses_the_garbage_collector_and_leaves_it_as_it_was():
    command = [sys.executable, "-c", SETTINGS_OF_THE_COLLECTOR]
    ended = subprocess.run(command, capture_output=True, text=True, check=True)
    assert ended.stdout == "True (900, 11, 12) True\n"
