"""A test cluster on disk does not wait for a sync after each batch of a large seed."""

import os
from unittest.mock import patch

import pytest

from server.test_processes import KEY, TABLE
from trinamo.testing import cluster_in_thread


@pytest.mark.slow
def test_the_batches_of_a_large_seed_share_their_syncs(tmp_path, monkeypatch):
    monkeypatch.setenv("TRINAMO_STORAGE_ENGINE", "portable")  # Python cannot count the syncs of RocksDB
    seed, batches = tmp_path / "tab.csv", 80
    seed.write_text("\n".join([*KEY, *map(str, range(25 * batches))]), encoding="utf-8")
    with cluster_in_thread(nodes=1, data=tmp_path / "data") as cluster:
        with patch("os.fsync", wraps=os.fsync) as fsync:
            cluster.load(TABLE, seed)
        assert cluster.request("Scan", {"TableName": "tab", "Select": "COUNT"})["Count"] == 25 * batches
    assert fsync.call_count < batches
