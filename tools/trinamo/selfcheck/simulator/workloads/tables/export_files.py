"""Reads the exports of the backup workload, as a user's pipeline would."""

import gzip
import json
from collections.abc import Callable, Iterator
from typing import Any

from trinamo.selfcheck.simulator.workloads.tables.backup_history import Contents


def add_exports(read: Callable[[str], bytes], *manifests: str) -> Contents:
    """Return the items of a full export after the incremental exports that follow it. `read` returns an object."""
    items: dict[str, list[int]] = {}
    for manifest in manifests:
        for record in _records(read, manifest):
            if image := record.get("Item", record.get("NewImage")):
                items[image["k"]["S"]] = [int(each["N"]) for each in image["l"]["L"]]
            else:
                items.pop(record["Keys"]["k"]["S"], None)
    return items


def _records(read: Callable[[str], bytes], manifest: str) -> Iterator[dict[str, Any]]:
    for file in read(json.loads(read(manifest))["manifestFilesS3Key"]).splitlines():
        yield from map(json.loads, gzip.decompress(read(json.loads(file)["dataFileS3Key"])).splitlines())
