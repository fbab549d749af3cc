"""Claims about the configuration of a cluster."""

from pathlib import Path
from typing import Any

import pytest

from trinamo.base import StorageError
from trinamo.server.config import Config
from trinamo.server.nodes.directory import storages
from trinamo.world import Durability


def test_a_cluster_is_in_memory_by_default() -> None:
    assert Config().durability is Durability.MEMORY
    assert Config().summary(3) == "3 nodes, in memory"


def test_a_data_directory_survives_the_machine_by_default(tmp_path: Path) -> None:
    assert Config(data=tmp_path).durability is Durability.FSYNC
    assert Config(data=tmp_path).summary(3) == f"3 nodes, in {tmp_path}, writes survive a machine crash"
    unsynced = Config(data=tmp_path, durability=Durability.OS, nodes=1)
    assert unsynced.summary(1) == f"1 node, in {tmp_path}, writes survive a process crash"


@pytest.mark.parametrize(
    ("wrong", "reason"),
    [
        ({"nodes": 0}, "--nodes must be from 1 to 16, not 0"),
        ({"replicas": 4}, "--replicas must be 3 or 5, not '4'"),
        ({"nodes": 17}, "--nodes must be from 1 to 16, not 17"),
        ({"partitions": 0}, "--partitions must be from 1 to 1000, not 0"),
        ({"transport": "udp"}, "--transport must be memory or tcp, not 'udp'"),
        ({"mode": "lax"}, "--mode must be settled or realistic, not 'lax'"),
        ({"wording": "odd"}, "--wording must be older or newer or dynamodb-local, not 'odd'"),
        ({"durability": Durability.FSYNC}, "--durability fsync needs a directory: --data DIR"),
        (
            {"data": Path("d"), "durability": Durability.MEMORY},
            "--durability with --data must be os or fsync",
        ),
        ({"region": "eu west"}, "'eu west' is not a valid Region name"),
    ],
)
def test_an_invalid_setting_is_one_line(wrong: dict[str, Any], reason: str) -> None:
    with pytest.raises(ValueError) as refusal:
        Config(**wrong)
    assert str(refusal.value) == reason


def test_every_node_has_a_directory_of_its_own(tmp_path: Path) -> None:
    made = storages(Config(data=tmp_path / "d", nodes=2))
    for storage in made.values():
        storage.open()
    try:
        assert sorted(path.name for path in (tmp_path / "d").iterdir()) == ["n1", "n2"] == list(made)
    finally:
        for storage in made.values():
            storage.close()


@pytest.mark.slow
def test_a_data_directory_has_at_least_the_nodes_that_have_data(tmp_path: Path) -> None:
    for name in ("n1", "n2", "n3", "notes"):
        (tmp_path / name).mkdir()
    made = storages(Config(data=tmp_path, nodes=2))
    for storage in made.values():
        storage.close()
    assert list(made) == ["n1", "n2", "n3"]


def test_a_file_is_not_a_data_directory(tmp_path: Path) -> None:
    (tmp_path / "file").touch()
    with pytest.raises(StorageError, match="file: Not a directory"):
        storages(Config(data=tmp_path / "file"))
