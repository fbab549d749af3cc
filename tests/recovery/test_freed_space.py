"""An idle server frees what a deleted table took."""

import random
import subprocess
import sys
from pathlib import Path

import pytest

from dynamodb.support.clients import connect, create_table
from dynamodb.support.server import serving, wait_until

pytestmark = [pytest.mark.slow, pytest.mark.skipif(sys.platform != "linux", reason="reads /proc")]


@pytest.mark.soak_cases("portable-disk", "portable-memory", "rocksdb-memory")
@pytest.mark.parametrize("place", ["disk", "memory"])
def test_a_deleted_table_frees_most_of_its_space(storage_engine, place, tmp_path):
    def used():
        if place == "memory":
            return int(Path(f"/proc/{server.process.pid}/statm").read_text().split()[1])
        return int(
            subprocess.run(["du", "-sk", tmp_path], capture_output=True, check=False).stdout.split()[0]
        )

    kept = {"pk": {"S": "kept"}}
    with serving(*(["--data", str(tmp_path)] if place == "disk" else [])) as server:
        client = connect(server.url)
        for name in "large", "small":
            create_table(client, name, sort=None)
        client.put_item(TableName="small", Item=kept)
        empty = used()
        for number in range(300):
            item = {"pk": {"S": str(number)}, "v": {"B": random.Random(number).randbytes(80_000)}}
            client.put_item(TableName="large", Item=item)
        taken = used() - empty
        client.delete_table(TableName="large")
        wait_until(lambda: used() - empty < taken / 2, "the space is free", 30)
        assert client.scan(TableName="small")["Items"] == [kept]
        assert server.stop() == 0
