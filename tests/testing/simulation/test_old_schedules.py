"""A token of 0.12.0 replays its run to the microsecond, also after outages and idle times. That release recorded the checksums."""

import time
import zlib
from functools import partial

import attrs
import boto3
import pytest
from botocore.config import Config
from botocore.exceptions import BotoCoreError, ClientError

from testing.simulation.support import ITEMS, NOWHERE, Runner, add, passes
from trinamo.testing.simulation import cluster

INDEX = {"IndexName": "again", "KeySchema": ITEMS["KeySchema"], "Projection": {"ProjectionType": "ALL"}}
STREAM = {"StreamEnabled": True, "StreamViewType": "NEW_IMAGE"}
TABLE = ITEMS | {"GlobalSecondaryIndexes": [INDEX], "StreamSpecification": STREAM}
PAUSES_S = (0.3, 0.7, 0.4, 0.4, 0.3, 3, 1, 1, 5, 0.5, 700, 0.1)


def checksum(token, nodes, partitions):
    config = Config(retries={"total_max_attempts": 1})
    table = boto3.Session().resource("dynamodb", config=config, **NOWHERE).Table("items")
    seen = []

    def work(name):
        for pause_s in PAUSES_S:
            try:
                add(f"{name}{pause_s}", to=table)
                outcome = table.scan(IndexName="again")["Count"]
            except (BotoCoreError, ClientError) as error:
                outcome = type(error).__name__
            seen.append(f"{time.time():.6f} {name} {outcome}")
            time.sleep(pause_s)

    def test(sim):
        seen.clear()
        client = table.meta.client
        client.update_continuous_backups(
            TableName="items", PointInTimeRecoverySpecification={"PointInTimeRecoveryEnabled": True}
        )
        client.update_time_to_live(
            TableName="items", TimeToLiveSpecification={"Enabled": True, "AttributeName": "expires"}
        )
        time.sleep(5)
        sim.together(partial(work, "a"), partial(work, "b"))

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(cluster, "_KNOBS", attrs.evolve(cluster._KNOBS, partitions=partitions))
        assert "no request fits" not in passes(test, Runner(token), nodes=nodes, tables=[TABLE])
    return zlib.crc32("\n".join(seen).encode())


@pytest.mark.slow
@pytest.mark.parametrize(
    ("token", "nodes", "partitions", "recorded"),
    [
        ("seed1", 1, 1, 1623029351),
        ("seed2", 1, 5, 2657041068),
        ("seed3", 3, 5, 3931109699),
        ("seed4", 3, 1, 178870004),
        ("B3:crash,seed1", 3, 1, 183598471),
        ("A3:partition,A17:partition,seed2", 3, 1, 3948426266),
        ("A1:partition,seed3", 3, 1, 4234088450),
        ("B1:partition,A16:crash,seed4", 3, 1, 353412843),
    ],
)
def test_a_token_of_0_12_replays_its_schedule(token, nodes, partitions, recorded):
    assert checksum(token, nodes, partitions) == recorded
