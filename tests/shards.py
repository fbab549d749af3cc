"""The pytest options that divide the tests: `--shard I/N` among N jobs, and `--part` between the two Pythons of `.ci/run`.

A file stays whole, because its tests share servers. Its shard depends only on its path, so jobs agree even if they
collect different files.
"""

import argparse
import hashlib
import re

import pytest

# Users run the client and the plugin on their own Python, so CI runs those slow tests on the newest one.
_USERS_FOLDERS = ("tests/client/", "tests/testing/")
_ENGINE_FOLDER = "tests/lsm/"


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--shard", type=parse_shard, metavar="I/N", help="run part I of N of the test files")
    parser.addoption("--part", choices=["newest", "rocksdb"], help="run the slow tests of that Python in CI")


def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    number, count = config.option.shard or (1, 1)

    def is_selected(item: pytest.Item) -> bool:
        return _shard_of(item, count) == number and config.option.part in (None, *_parts_of(item))

    if config.option.shard or config.option.part:
        config.hook.pytest_deselected(items=[item for item in items if not is_selected(item)])
        items[:] = filter(is_selected, items)


def parse_shard(text: str) -> tuple[int, int]:
    found = re.fullmatch(r"(\d+)/(\d+)", text)
    if found is None or not 1 <= int(found[1]) <= int(found[2]):
        raise argparse.ArgumentTypeError(f"expected I/N with I from 1 to N, such as 2/4, not {text!r}")
    return int(found[1]), int(found[2])


def _parts_of(item: pytest.Item) -> list[str]:
    """The newest Python has no RocksDB. So it also tests the portable engine, which its users get."""
    if item.get_closest_marker("rocksdb"):
        return ["rocksdb"]
    if item.nodeid.startswith(_USERS_FOLDERS):
        return ["newest"]
    return ["newest", "rocksdb"] if item.nodeid.startswith(_ENGINE_FOLDER) else ["rocksdb"]


def _shard_of(item: pytest.Item, count: int) -> int:
    path = item.nodeid.partition("::")[0]
    return int.from_bytes(hashlib.sha256(path.encode()).digest()) % count + 1
