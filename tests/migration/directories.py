"""The directories that releases wrote (`make_fixtures.py`), and clusters of this version on them."""

import json
import tarfile
import time
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, closing
from pathlib import Path
from typing import Any, Final

import attrs
import trio

from cluster.clusters import LIMIT_S
from migration.answers import Owner, Tree, read_everything
from trinamo.gateway.http.protocol import DYNAMODB, STREAMS, TARGETS, ApiRequest
from trinamo.lsm import RocksEngine
from trinamo.lsm.formats import find_stores
from trinamo.model.requests.errors import ApiError
from trinamo.model.settings.encryption import key_arn
from trinamo.model.tables.specs import Encryption, table_address
from trinamo.model.values.items import in_order
from trinamo.server.config import Config
from trinamo.server.service.cluster import Cluster
from trinamo.world import Family, SystemClock

FIXTURES: Final = Path(__file__).with_name("fixtures")
NAMES: Final = sorted(path.name.removesuffix(".tar.xz") for path in FIXTURES.glob("*.tar.xz"))


@attrs.frozen
class Directory:
    """A data directory, the last answers of its release, and the machine's time then."""

    path: Path
    answers: Tree
    time: float


def unpack(name: str, folder: Path) -> Directory:
    with tarfile.open(FIXTURES / f"{name}.tar.xz") as archive:
        archive.extractall(folder)
    recorded = json.loads((folder / "answers.json").read_text())
    return Directory(
        folder / "data", with_corrections(with_sorted_sets(recorded["answers"])), recorded["time"]
    )


def with_sorted_sets(tree: Any) -> Any:
    """Return answers with sets in the order in which this version shows them. Format 1 kept the client's."""
    if isinstance(tree, list):
        return [with_sorted_sets(each) for each in tree]
    if isinstance(tree, dict):
        return {
            name: in_order(name, value) if name in ("SS", "NS", "BS") else with_sorted_sets(value)
            for name, value in tree.items()
        }
    return tree


def with_corrections(answers: Tree) -> Tree:
    """Return answers with the corrections of descriptions since format 5: sorted names, and a key's ARN for an alias."""
    for table in (answer for question, answer in answers.items() if question.endswith(" description")):
        table["AttributeDefinitions"].sort(key=lambda each: each["AttributeName"])
        for index in (*table.get("LocalSecondaryIndexes", ()), *table.get("GlobalSecondaryIndexes", ())):
            index["Projection"].get("NonKeyAttributes", []).sort()
        if encryption := table.get("SSEDescription"):
            stored = Encryption(True, "KMS", encryption["KMSMasterKeyArn"])
            encryption["KMSMasterKeyArn"] = key_arn(stored, table_address(table["TableArn"], "", ""))
    for stream in (answer for question, answer in answers.items() if "/stream/" in question):
        for bounds in (shard["SequenceNumberRange"] for shard in stream["Shards"]):
            # Up to 0.11, a record could have the starting number. Both bounds are now one lower, and no record has changed.
            if bounds["StartingSequenceNumber"].endswith("000000"):
                bounds.update({name: str(int(number) - 1) for name, number in bounds.items()})
    return answers


def files(path: Path) -> dict[str, bytes]:
    """Return the content of all files that hold data. Every opening writes the binding's file, and none needs it."""
    found = [
        each
        for each in path.rglob("*")
        if each.is_file() and each.name not in ("LOCK", "rocksdict-config.json")
    ]
    return {str(each.relative_to(path)): each.read_bytes() for each in found}


@attrs.frozen
class Opened:
    cluster: Cluster

    async def call(self, owner: Owner, operation: str, request: Tree) -> Tree:
        service = STREAMS if f"{STREAMS}.{operation}".encode() in TARGETS else DYNAMODB
        answer = await self.cluster.handle(
            ApiRequest(operation, service, json.loads(json.dumps(request)), *owner)
        )
        if isinstance(answer, ApiError):
            raise answer
        tree: Tree = json.loads(answer)
        return tree


@asynccontextmanager
async def opened(directory: Directory, **settings: Any) -> AsyncIterator[Opened]:
    """Run a cluster, just after the release ended: on any later date its streams would be gone."""
    clock = SystemClock(offset=directory.time + 10 - time.time())
    cluster = Cluster(Config(data=directory.path, **settings), clock=clock)
    async with trio.open_nursery() as nursery:
        await nursery.start(cluster.run)
        with trio.fail_after(LIMIT_S):  # a cluster that misreads its data may never finish a split or a move
            yield Opened(cluster)
        nursery.cancel_scope.cancel()


async def assert_whole(directory: Directory) -> None:
    """Assert that this version gives the answers that the release gave."""
    async with opened(directory) as db:
        answers = await read_everything(db.call)
    assert answers == directory.answers


def rows(path: Path) -> dict[tuple[str, Family, bytes], bytes]:
    """Return the rows of all stores in a data directory."""
    found: dict[tuple[str, Family, bytes], bytes] = {}
    for node in find_stores(path):
        with closing(RocksEngine(path / node, read_only=True)) as engine:
            for family in Family:
                found |= {(node, family, key): value for key, value in engine.scan(family, b"", b"\xff" * 9)}
    return found
