"""A cluster as the fixtures of pytest have it, in which all accounts and Regions have the same tables."""

import pytest

from permissions.requests import DOCS, put
from trinamo.testing import cluster_in_thread


@pytest.fixture(scope="package")
def running():
    with cluster_in_thread(nodes=1, shared=True) as cluster:
        yield cluster


@pytest.fixture
def cluster(running):
    """With a table that has an item of ann and one of bob."""
    running.reset()
    running.request("CreateTable", DOCS)
    for name in ("ann", "bob"):
        running.request("PutItem", put(name, kind="note", secret=f"secret of {name}"))
    return running
