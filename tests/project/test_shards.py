"""`--shard I/N` runs each test in exactly one job."""

import argparse
import re
import subprocess
import sys
from pathlib import Path

import pytest
import yaml

from shards import parse_shard

ROOT = Path(__file__).resolve().parents[2]


def collected(*options, paths=("tests/raft",)):
    command = [sys.executable, "-m", "pytest", "--collect-only", "-q", *paths, *options]
    output = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=True).stdout
    return [line for line in output.splitlines() if "::" in line]


def files_of(tests):
    return {test.partition("::")[0] for test in tests}


@pytest.mark.soak
@pytest.mark.slow
def test_the_shards_have_each_test_once_and_share_no_file():
    first, second = collected("--shard", "1/2"), collected("--shard", "2/2")
    assert first
    assert second
    assert sorted(first + second) == sorted(collected())
    assert files_of(first).isdisjoint(files_of(second))


@pytest.mark.slow
def test_the_two_pythons_of_ci_share_only_the_tests_of_the_portable_engine():
    paths = "tests/lsm", "tests/raft/test_scripts.py", "tests/testing/test_destinations.py"
    newest, rocksdb = (set(collected("--part", each, paths=paths)) for each in ("newest", "rocksdb"))
    assert newest | rocksdb == set(collected(paths=paths))
    assert {test.split("/")[1] for test in newest & rocksdb} == {"lsm"}


@pytest.mark.parametrize("text", ["0/4", "5/4", "1/0", "-1/4", "2", "a/b", "1/2/3", ""])
def test_a_shard_that_does_not_exist_is_rejected(text):
    with pytest.raises(argparse.ArgumentTypeError, match="such as 2/4"):
        parse_shard(text)


@pytest.mark.parametrize("name", ["slow", "portable-slow", "lowest-slow"])
def test_the_workflow_runs_every_shard(name):
    job = yaml.safe_load((ROOT / ".github/workflows/test.yml").read_text())["jobs"][name]
    shards = [parse_shard(each) for each in job["strategy"]["matrix"]["shard"]]
    assert shards == [(number + 1, len(shards)) for number in range(len(shards))]
    command = job["steps"][-1]["run"]
    assert command.endswith(" --shard ${{ matrix.shard }}")
    if name == "lowest-slow":  # it cannot use the scripts
        assert re.search(r'tier=slow selection=\((-m ".+?")', (ROOT / "tools/test").read_text())[1] in command
    else:
        assert command == ".ci/run --slow --shard ${{ matrix.shard }}"
