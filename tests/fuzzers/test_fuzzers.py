"""A small sample of each fuzzer's inputs."""

import pytest

from fuzzers.registry import run_seed

pytestmark = pytest.mark.slow

COUNTS = {"hcl": 60, "cloudformation": 100, "policies": 300, "csv": 300, "export-lines": 200}


@pytest.mark.parametrize("name", COUNTS)
def test_a_reader_gives_the_predicted_result_or_its_own_error(name, tmp_path):
    outcomes = {run_seed(name, seed, tmp_path) for seed in range(COUNTS[name])}
    assert outcomes == {"exact", "accepted", "rejected"}
