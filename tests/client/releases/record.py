"""Records what each release stores for the objects of `cases.py`, and what it reads back.

    python tests/client/releases/record.py

Each release's client comes from the git history, and writes to a cluster of this checkout. Add each release to `COMMITS`.
"""

import io
import json
import os
import subprocess
import sys
import tarfile
import tempfile
from pathlib import Path

import trio

from trinamo import client

COMMITS = {
    "0.5.0": "d03f2445",
    "0.6.0": "2c9c396a",
    "0.7.0": "7567f06a",
    "0.8.0": "01f1dc3f",
    "0.18.0": "c05f3524",
    "0.19.0": "4401a464a",
}
HERE = Path(__file__).resolve().parent


async def print_records(url, source):
    """Print one line of JSON for each case. This runs with the release's client."""
    from cases import cases

    assert Path(client.__file__).is_relative_to(source), client.__file__
    async with client.connect(url) as db:
        await db.table("cases").create({"pk": "S", "sk": "S"})
    for name, case in cases().items():
        async with client.connect(url) as db:
            try:
                item = await case.put(db.table("cases", floats=True))
            except (TypeError, ValueError, AttributeError) as error:
                record = {"error": type(error).__name__}
            else:
                record = {"item": item, "read": await case.read(db.table("cases", floats=True), item)}
        print(json.dumps({"case": name, **record}, separators=(",", ":")))


def record(version, commit):
    from trinamo.testing import cluster_in_thread

    archive = subprocess.check_output(["git", "archive", commit, "--", "*/trinamo/*.py"], cwd=HERE.parents[2])
    with tempfile.TemporaryDirectory() as source, cluster_in_thread(nodes=1) as cluster:
        with tarfile.open(fileobj=io.BytesIO(archive)) as files:
            files.extractall(source, filter="data")
        path = os.pathsep.join(map(str, Path(source).iterdir()))
        environment = {**os.environ, "PYTHONPATH": path, "AWS_EC2_METADATA_DISABLED": "true"}
        lines = subprocess.check_output([sys.executable, __file__, cluster.url, source], env=environment)
    (HERE / f"{version}.jsonl").write_bytes(lines)


if __name__ == "__main__":
    if sys.argv[1:]:
        trio.run(print_records, *sys.argv[1:])
    else:
        for release in COMMITS.items():
            record(*release)
