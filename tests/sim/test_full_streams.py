"""The usual seed of the stream workload does not reach `--stream-bytes`."""

import pytest

from sim.planted.scenarios import whole_cluster


@pytest.mark.slow
def test_full_streams_lose_only_their_oldest_changes():
    assert list(whole_cluster("stream", seeds=1, chaos_s=0.1, full_streams=True).runs()) == [()]
