"""The pytest option `--shard I/N`, which divides the tests among N jobs.

A file stays whole, because its tests share servers. Its shard depends only on its path, so jobs agree even if they
collect different files.
"""

import argparse
import hashlib
import re

import pytest


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--shard", type=parse_shard, metavar="I/N", help="run part I of N of the test files")


def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    if config.option.shard is None:
        return
    number, count = config.option.shard
    config.hook.pytest_deselected(items=[item for item in items if _shard_of(item, count) != number])
    items[:] = [item for item in items if _shard_of(item, count) == number]


def parse_shard(text: str) -> tuple[int, int]:
    found = re.fullmatch(r"(\d+)/(\d+)", text)
    if found is None or not 1 <= int(found[1]) <= int(found[2]):
        raise argparse.ArgumentTypeError(f"expected I/N with I from 1 to N, such as 2/4, not {text!r}")
    return int(found[1]), int(found[2])


def _shard_of(item: pytest.Item, count: int) -> int:
    path = item.nodeid.partition("::")[0]
    return int.from_bytes(hashlib.sha256(path.encode()).digest()) % count + 1
