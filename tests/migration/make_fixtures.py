"""Writes the fixtures: data directories of the real releases, each with the answers that its release gave last.

    PYTHONPATH=tests python -m migration.make_fixtures [NAME ...]

It takes the code of a release from git, runs its `trinamo dev`, and uses it only over HTTP. A fixture that exists is evidence
of what a release wrote: add new ones to `FIXTURES`, and do not write old ones again to make a test pass.
"""

import io
import json
import os
import signal
import subprocess
import sys
import tarfile
import tempfile
import threading
import time
from base64 import b64encode
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any, Final, NamedTuple
from urllib.error import HTTPError
from urllib.request import ProxyHandler, Request, build_opener

import trio

from dynamodb.support.kinesis import ARN, Kinesis, serving_kinesis
from migration.answers import (
    ABROAD,
    HOME,
    IN_DOUBT,
    OWNERS,
    UNFINISHED,
    Owner,
    Tree,
    read_everything,
    scan,
    transaction,
)

ROOT: Final = Path(__file__).resolve().parents[2]
RELEASES: Final = {1: "a808577", 4: "563599c", 5: "b6c5d08", 6: "48c49f4", 7: "3686aab9", 8: "a9149c90"}
"""The commit that wrote each format."""
STREAM_OPERATIONS: Final = {"ListStreams", "DescribeStream", "GetShardIterator", "GetRecords"}
HOUR_S: Final = 3600


class Fixture(NamedTuple):
    format: int
    killed: bool
    flags: Sequence[str] = ()
    behind: str | None = None
    """A node that misses the last writes."""
    commit: str | None = None
    """A later release that wrote the same format."""


FIXTURES: Final = {
    "format1-stopped": Fixture(1, False, ["--partitions", "2"]),
    "format1-killed": Fixture(1, True, behind="n1"),
    "format1-one-node": Fixture(1, True, ["--nodes", "1"]),
    "format1-five-nodes": Fixture(
        1, True, ["--nodes", "5", "--partitions", "3", "--spread-leaders", "--durability", "fsync"]
    ),
    "format4-stopped": Fixture(4, False),
    "format4-killed": Fixture(4, True, ["--processes", "--partitions", "2"]),
    "format5-stopped": Fixture(5, False),
    "format5-killed": Fixture(5, True, ["--partitions", "2"]),
    "format6-stopped": Fixture(6, False),
    "format6-killed": Fixture(6, True, ["--partitions", "2"]),
    "format7-stopped": Fixture(7, False, ["--partitions", "2"]),
    "format7-killed": Fixture(7, True, ["--partitions", "2"]),
    "format8-stopped": Fixture(8, False, ["--partitions", "2"]),
    "format8-killed": Fixture(8, True, ["--partitions", "2"]),
    "format6-third-release": Fixture(6, True, ["--partitions", "2"], commit="4455321"),
    "format6-0.4.0": Fixture(6, True, ["--partitions", "2"], commit="8a4c5c9c"),
    "format6-0.5.0": Fixture(6, True, ["--partitions", "2"], commit="d03f2445"),
    "format7-0.6.0": Fixture(7, True, ["--partitions", "2"], commit="2c9c396a"),
    "format7-0.7.0": Fixture(7, True, ["--partitions", "2"], commit="7567f06a"),
    "format8-0.8.0": Fixture(8, True, ["--partitions", "2"], commit="01f1dc3f"),
    "format8-0.9.0": Fixture(8, True, ["--partitions", "2"], commit="2cd3c262"),
    "format8-0.10.0": Fixture(8, True, ["--partitions", "2"], commit="1e405c44"),
    "format8-0.11.0": Fixture(8, True, ["--partitions", "2"], commit="989756ab"),
    "format8-0.12.0": Fixture(8, True, ["--partitions", "2"], commit="3e5660fd"),
    "format8-0.13.0": Fixture(8, True, ["--partitions", "2"], commit="cde831af"),
    "format8-0.14.0": Fixture(8, True, ["--partitions", "2"], commit="78ceb0a6"),
    "format8-0.15.0": Fixture(8, True, ["--partitions", "2"], commit="7d3c1a4a"),
    "format8-0.16.0": Fixture(8, True, ["--partitions", "2"], commit="b747a45b"),
    "format8-0.17.0": Fixture(8, True, ["--partitions", "2"], commit="b6307e09"),
    "format8-0.18.0": Fixture(8, True, ["--partitions", "2"], commit="c05f3524"),
    "format8-0.19.0": Fixture(8, True, ["--partitions", "2"], commit="4401a464a"),
}


class Release:
    """A running `trinamo dev`."""

    def __init__(self, url: str) -> None:
        self.url = url

    def call(self, operation: str, owner: Owner = HOME, /, **request: Any) -> Tree:
        service = "DynamoDBStreams_20120810" if operation in STREAM_OPERATIONS else "DynamoDB_20120810"
        service = "AnyScaleFrontendService" if operation == "RegisterScalableTarget" else service
        scope = f"{owner[0]}/20260101/{owner[1]}/dynamodb/aws4_request"
        headers = {
            "X-Amz-Target": f"{service}.{operation}",
            "X-Amz-Date": "20260101T000000Z",
            "Content-Type": "application/x-amz-json-1.0",
            "Authorization": f"AWS4-HMAC-SHA256 Credential={scope}, SignedHeaders=host, Signature=0",
        }
        return self._send("", request, headers)

    async def ask(self, owner: Owner, operation: str, request: Tree) -> Tree:
        return self.call(operation, owner, **request)

    def control(self, path: str, body: Tree | None = None, method: str | None = None) -> Tree:
        return self._send(f"_trinamo/{path}", body, {"Content-Type": "application/json"}, method)

    def _send(self, path: str, body: Tree | None, headers: dict[str, str], method: str | None = None) -> Tree:
        data = None if body is None else json.dumps(body).encode()
        request = Request(f"{self.url}/{path}", data, headers, method=method)
        try:
            with build_opener(ProxyHandler({})).open(request, timeout=60) as response:
                answer: Tree = json.loads(response.read() or "{}")
        except HTTPError as error:
            raise RuntimeError(f"{headers.get('X-Amz-Target', path)}: {error.read().decode()}") from None
        return answer

    def create(
        self, name: str, *keys: str, others: Sequence[str] = (), owner: Owner = HOME, **more: Any
    ) -> str:
        """Create a table, and return its ARN. Attributes are given as `name:type`."""
        billing = {} if "ProvisionedThroughput" in more else {"BillingMode": "PAY_PER_REQUEST"}
        request = {
            "AttributeDefinitions": definitions(*keys, *others),
            "KeySchema": schema(*keys),
            **billing,
            **more,
        }
        return str(self.call("CreateTable", owner, TableName=name, **request)["TableDescription"]["TableArn"])

    def put(self, table: str, owner: Owner = HOME, /, **item: Tree) -> None:
        self.call("PutItem", owner, TableName=table, Item=item)

    def describe(self, table: str) -> Tree:
        return dict(self.call("DescribeTable", TableName=table)["Table"])

    def now(self) -> int:
        return int(time.time() + self.control("clock")["offset_s"])


def definitions(*attributes: str) -> list[Tree]:
    return [{"AttributeName": each[:-2], "AttributeType": each[-1]} for each in attributes]


def schema(*keys: str) -> list[Tree]:
    return [
        {"AttributeName": key[:-2], "KeyType": kind}
        for key, kind in zip(keys, ("HASH", "RANGE"), strict=False)
    ]


def index(name: str, *keys: str, projection: str = "ALL", names: Sequence[str] = ()) -> Tree:
    included = {"NonKeyAttributes": names} if names else {}
    return {
        "IndexName": name,
        "KeySchema": schema(*keys),
        "Projection": {"ProjectionType": projection, **included},
    }


def stream(view: str) -> Tree:
    return {"StreamSpecification": {"StreamEnabled": True, "StreamViewType": view}}


def s(text: object) -> Tree:
    return {"S": str(text)}


def n(number: object) -> Tree:
    return {"N": str(number)}


def b(*content: int) -> str:
    return b64encode(bytes(content)).decode()


def wait_for(holds: Callable[[], object]) -> None:
    deadline = time.monotonic() + 20
    while not holds():
        assert time.monotonic() < deadline, "the release did not get there"
        time.sleep(0.02)


SETS: Final[dict[str, Tree]] = {
    "strings": {"SS": ["pear", "äpfel", "Zoo", "apple"]},
    "numbers": {"NS": ["10", "-1.50", "9", "0.002"]},
}
VALUES: Final[dict[str, Tree]] = {
    **SETS,
    "binaries": {"BS": [b(255, 0), b(0), b(100, 1, 2), b(208)]},
    "binary": {"B": b(0, 255, 7, 0)},
    "empty": {"L": [s(""), {"B": ""}, {"M": {}}, {"L": []}]},
    "nested": {"M": {"list": {"L": [{"SS": ["b", "a"]}, {"B": b(1)}, {"NULL": True}, {"BOOL": False}]}}},
    "extremes": {
        "L": [n("9.9999999999999999999999999999999999999E+125"), n("-1E-130"), n(0), n(1200), n("12.345")]
    },
    "ünïcode 🔑": s('quote " slash \\ zero \x00 "SS":[ 🙂'),
}
POLICY: Final = json.dumps(
    {"Statement": [{"Effect": "Allow", "Principal": {"AWS": "111122223333"}, "Action": "*", "Resource": "*"}]}
)


def create_tables(db: Release) -> None:
    arn = db.create(
        "orders",
        "customer:S",
        "number:N",
        others=["day:S", "token:B", "status:S"],
        LocalSecondaryIndexes=[
            index("by-day", "customer:S", "day:S"),
            index("by-token", "customer:S", "token:B", projection="KEYS_ONLY"),
        ],
        GlobalSecondaryIndexes=[
            index("by-status", "status:S", "number:N"),
            index("tokens", "token:B", projection="INCLUDE", names=["strings", "binaries"]),
        ],
        Tags=[{"Key": "team", "Value": "shop"}, {"Key": "old", "Value": ""}],
        **stream("NEW_AND_OLD_IMAGES"),
    )
    db.call("TagResource", ResourceArn=arn, Tags=[{"Key": "stage", "Value": "test"}])
    db.call("UntagResource", ResourceArn=arn, TagKeys=["old"])
    db.create(
        "settings",
        "id:B",
        ProvisionedThroughput={"ReadCapacityUnits": 10, "WriteCapacityUnits": 10},
        SSESpecification={"Enabled": True, "SSEType": "KMS", "KMSMasterKeyId": "alias/mine"},
        TableClass="STANDARD_INFREQUENT_ACCESS",
        DeletionProtectionEnabled=True,
    )
    units = {"ReadCapacityUnits": 20, "WriteCapacityUnits": 5}
    db.call("UpdateTable", TableName="settings", ProvisionedThroughput=units)
    db.put("settings", id={"B": b(0, 0, 255)}, **VALUES)
    db.create("sessions", "id:N", **stream("OLD_IMAGE"))
    expiry = {"Enabled": True, "AttributeName": "until"}
    db.call("UpdateTimeToLive", TableName="sessions", TimeToLiveSpecification=expiry)
    db.create("empty", "id:S", OnDemandThroughput={"MaxReadRequestUnits": 100, "MaxWriteRequestUnits": 50})
    db.create("events", "id:N", **stream("NEW_IMAGE"))
    db.call("EnableKinesisStreamingDestination", TableName="events", StreamArn=ARN + "events")


def write_as_others(db: Release) -> None:
    for owner in OWNERS[1:]:
        db.create("orders", "id:S", owner=owner)
        db.put("orders", owner, id=s(owner))


def write(db: Release, turn: int) -> None:
    """Change every kind of row. It runs before and after a restart, so a killed release has some only in its logs."""
    for number in range(turn * 8, turn * 8 + 8):
        values = (VALUES, SETS, {})[number % 3]
        indexed = {"day": s(f"day {number % 5}"), "token": {"B": b(number, 0)}, "status": s(number % 2)}
        db.put(
            "orders", customer=s(number % 4), number=n(number), **(indexed if number % 7 else {}), **values
        )
    key = {"customer": s(1), "number": n(turn * 8 + 1)}
    update = {
        "ExpressionAttributeNames": {"#d": "day"},
        "ExpressionAttributeValues": {":d": s("z"), ":s": {"SS": ["A"]}},
    }
    db.call(
        "UpdateItem", TableName="orders", Key=key, UpdateExpression="SET #d = :d ADD strings :s", **update
    )
    db.call("DeleteItem", TableName="orders", Key={"customer": s(2), "number": n(turn * 5 + 1 + (turn == 0))})
    for members in (["x", "y"], ["y", "x"]):  # the second changes nothing, so it has no record
        db.put("orders", customer=s("same"), number=n(turn), members={"SS": members})
    batch = [
        {"PutRequest": {"Item": {"customer": s("batch"), "number": n(-each - turn / 2)}}} for each in range(3)
    ]
    db.call("BatchWriteItem", RequestItems={"orders": batch})
    db.put("sessions", id=n(turn), until=n(db.now() + HOUR_S))
    db.put("sessions", id=n(10 + turn), until=n(db.now() + 1000 * HOUR_S))
    db.put("sessions", id=n(20 + turn))
    for name in (f"deleted-{turn}", f"renewed-{turn}"):
        db.create(name, "id:S", **stream("KEYS_ONLY"))
        db.put(name, id=s("first"))
    db.call("DeleteTable", TableName=f"deleted-{turn}")
    db.call("UpdateTable", TableName=f"renewed-{turn}", StreamSpecification={"StreamEnabled": False})
    db.put(f"renewed-{turn}", id=s("in no stream"), group=s("g"))
    db.call("UpdateTable", TableName=f"renewed-{turn}", **stream("NEW_IMAGE"))
    add_index(db, f"renewed-{turn}")
    wait_for(lambda: db.describe(f"renewed-{turn}")["GlobalSecondaryIndexes"][0]["IndexStatus"] == "ACTIVE")
    db.put(f"renewed-{turn}", id=s("last"), group=s("g"))
    db.control("clock", {"advance": "5h"})  # items expire, and shards are rolled over
    time.sleep(2.5)
    db.put("orders", customer=s("new shard"), number=n(turn))


def add_index(db: Release, table: str) -> None:
    create = [{"Create": index("by-group", "group:S")}]
    db.call(
        "UpdateTable",
        TableName=table,
        AttributeDefinitions=definitions("group:S"),
        GlobalSecondaryIndexUpdates=create,
    )


def write_truncated_log(db: Release) -> None:
    """Write more than a log keeps."""
    db.create("large", "id:S")
    for number in range(36):
        db.put("large", id=s("one"), text=s(f"{number % 10}" * 390_000))
    db.put("large", id=s("one"), text=s("small again"))
    time.sleep(2)


def write_format4(db: Release) -> None:
    """Use what the release of format 4 added."""
    for number in range(16):
        db.put("orders", customer=s(f"c{number}"), number=n(0), token={"B": b(200, number)})
    db.call("Scan", TableName="orders", IndexName="tokens")  # waits for the index
    db.control("split", {"table": "orders"})
    db.control("split", {"table": "orders", "index": "tokens"})
    db.control("nodes", {})
    vectors = {"IndexName": "near", "VectorAttribute": {"AttributeName": "v"}, "Dimensions": 2}
    vectors |= {"Projection": {"ProjectionType": "ALL"}, "DistanceFunction": "EUCLIDEAN"}
    arn = db.create("vectors", "id:N", VectorIndexes=[vectors], **stream("KEYS_ONLY"))
    for number in range(3):
        db.put("vectors", id=n(number), v={"L": [n(number), n(0.5)]})
    db.call("PutResourcePolicy", ResourceArn=db.describe("vectors")["LatestStreamArn"], Policy=POLICY)
    db.call("PutResourcePolicy", ResourceArn=arn, Policy=POLICY)
    recovery = {"PointInTimeRecoveryEnabled": True}
    db.call("UpdateContinuousBackups", TableName="vectors", PointInTimeRecoverySpecification=recovery)
    db.call("UpdateContributorInsights", TableName="vectors", ContributorInsightsAction="ENABLE")
    db.call("ExportTableToPointInTime", TableArn=arn, S3Bucket="missing")
    wait_for(lambda: all(node["state"] == "active" for node in db.control("cluster")["nodes"]))
    db.create(IN_DOUBT, "id:N")


def write_format5(db: Release) -> None:
    """Use what format 5 added: a history, a backup, and a restored table."""
    db.put("vectors", id=n(0), v={"L": [n(7), n(7)]})
    arn = db.call("CreateBackup", TableName="vectors", BackupName="first")["BackupDetails"]["BackupArn"]
    db.call("RestoreTableFromBackup", TargetTableName="restored", BackupArn=arn)
    wait_for(lambda: db.describe("restored")["TableStatus"] == "ACTIVE")


def write_format6(db: Release) -> None:
    """Use what format 6 added: global tables of both kinds, a write that a Region lacks, and a target of auto scaling."""
    db.create("everywhere", "id:N")
    db.call("UpdateTable", TableName="everywhere", ReplicaUpdates=[{"Create": {"RegionName": ABROAD[1]}}])
    db.put("everywhere", ABROAD, id=n(0))
    db.control("faults", {"verb": "replication_lag", "from": HOME[1], "to": ABROAD[1], "lag_ms": 60_000})
    db.put("everywhere", id=n(1))
    db.call("DeleteItem", TableName="everywhere", Key={"id": n(0)})
    db.create("strong", "id:N")
    replicas = [{"Create": {"RegionName": region}} for region in ("us-east-2", "us-west-2")]
    db.call("UpdateTable", TableName="strong", ReplicaUpdates=replicas, MultiRegionConsistency="STRONG")
    db.put("strong", id=n(0))
    db.create("scaled", "id:N", ProvisionedThroughput={"ReadCapacityUnits": 5, "WriteCapacityUnits": 5})
    target = {"ResourceId": "table/scaled", "ScalableDimension": "dynamodb:table:WriteCapacityUnits"}
    db.call("RegisterScalableTarget", ServiceNamespace="dynamodb", MinCapacity=5, MaxCapacity=9, **target)


def leave_work(db: Release, kinesis: Kinesis, function: "type[Function]") -> None:
    """Leave an index that lags, one that is being filled, and changes that a trigger and a destination have not taken."""
    for number in range(3):
        db.put("events", id=n(number))
    wait_for(lambda: len(kinesis.records("events")) >= 3)
    wait_for(lambda: function.taken >= 3)
    time.sleep(1.5)  # for their cursors
    kinesis.away = function.away = True
    for number in range(3, 6):
        db.put("events", id=n(number))
    lagging, filling = UNFINISHED + "lagging", UNFINISHED + "filling"
    db.create(lagging, "id:N", others=["group:S"], GlobalSecondaryIndexes=[index("by-group", "group:S")])
    db.create(filling, "id:N")
    for table in (lagging, filling):
        for number in range(6):
            db.put(table, id=n(number), group=s(number % 2), **SETS)
        time.sleep(0.2)
        db.control("faults", {"verb": "index_lag", "table": table, "lag_ms": 60_000})
    add_index(db, filling)
    wait_for(lambda: db.describe(filling)["GlobalSecondaryIndexes"][0].get("Backfilling"))
    for table in (lagging, filling):
        db.put(table, id=n(1), group=s("moved"), binary={"B": b(1)})
        db.call("DeleteItem", TableName=table, Key={"id": n(2)})


def start(request: Callable[[], object]) -> None:
    """Send a request that will not be answered."""

    def send() -> None:
        with suppress(OSError, RuntimeError):
            request()

    threading.Thread(target=send, daemon=True).start()


def leave_split_and_locks(db: Release) -> None:
    """Return just after a split, while a transaction has locks."""
    for node in db.control("cluster")["nodes"]:
        db.control("faults", {"verb": "delay", "from": node["id"], "ms": 60})
    count = len(db.control("cluster")["partitions"])
    start(lambda: db.control("split", {"table": UNFINISHED + "lagging"}))
    wait_for(lambda: len(db.control("cluster")["partitions"]) > count)
    puts = [{"Put": {"TableName": IN_DOUBT, "Item": {"id": n(each)}}} for each in range(10)]
    start(lambda: db.call("TransactWriteItems", TransactItems=puts))
    wait_for(lambda: db.control("transactions")["count"])


class Function(BaseHTTPRequestHandler):
    """The function of a trigger."""

    taken, away = 0, False

    def do_POST(self) -> None:
        records = json.loads(self.rfile.read(int(self.headers["Content-Length"])))["Records"]
        Function.taken += 0 if self.away else len(records)
        self.send_response(500 if self.away else 200)
        self.send_header("Content-Length", "0")
        self.end_headers()

    def log_message(self, *_: Any) -> None:
        pass


@contextmanager
def running(source: Path, folder: Path, flags: Sequence[str], *, kill: bool) -> Iterator[Release]:
    """Run the release in `source` with the data directory `folder`/data."""
    paths = os.pathsep.join(str(source / each) for each in ("actors", "client", "runtime", "tools"))
    environment = {"PYTHONPATH": paths, "HOME": str(folder), "AWS_EC2_METADATA_DISABLED": "true"}
    command = [sys.executable, "-c", "from trinamo.cli.main import main; main()", "dev", "--data", "data"]
    command += ["--host", "127.0.0.1", "--port", "0", *flags]
    with subprocess.Popen(
        command, cwd=folder, env=environment, stdout=subprocess.PIPE, text=True, process_group=0
    ) as process:
        assert process.stdout is not None
        try:
            yield Release(
                next(word for word in process.stdout.readline().split() if word.startswith("http://"))
            )
            if not kill:
                process.terminate()
                assert process.wait() == 0
        finally:
            with suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)


def make(fixture: Fixture, source: Path, folder: Path) -> None:
    """Write `data` and `answers.json` in `folder`."""
    Function.taken, Function.away = 0, False
    with serving_kinesis("events") as kinesis, ThreadingHTTPServer(("127.0.0.1", 0), Function) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        flags = [*fixture.flags, "--kinesis-endpoint", kinesis.url]
        with running(source, folder, flags, kill=False) as db:
            create_tables(db)
            write(db, 0)
            if "fsync" in flags:
                write_truncated_log(db)
        flags += ["--trigger", f"events=http://127.0.0.1:{server.server_port}/"]
        with running(source, folder, flags, kill=fixture.killed) as db:
            if fixture.format >= 8:
                db.control("clock", {}, "DELETE")  # the catalog stores the step
            if fixture.format >= 4:
                write_format4(db)
            if fixture.format >= 5:
                write_format5(db)
            if fixture.format >= 6:
                write_format6(db)
            write(db, 1)
            write_as_others(db)
            leave_work(db, kinesis, Function)
            if fixture.format >= 4:
                for count in (1, 6):  # in one partition, and in several; their tokens are still valid
                    db.call("TransactWriteItems", **transaction(count))
            if fixture.behind is not None:
                db.control("faults", {"verb": "crash", "node": fixture.behind})
                time.sleep(3)
                db.put("orders", customer=s("missed by one node"), number=n(0), status=s("late"))
                db.call(
                    "TagResource",
                    ResourceArn=db.describe("empty")["TableArn"],
                    Tags=[{"Key": "late", "Value": "1"}],
                )
            recorded = {"answers": trio.run(read_everything, db.ask), "time": time.time()}
            assert trio.run(scan, db.ask, HOME, "trinamo-triggers"), "the trigger has a checkpoint"
            if fixture.format >= 4 and fixture.killed:
                leave_split_and_locks(db)
        server.shutdown()
    (folder / "answers.json").write_text(json.dumps(recorded, indent=1))


def pack(folder: Path, target: Path) -> None:
    """Write the archive, without RocksDB's diagnostic logs, which describe the machine."""
    with tarfile.open(target, "w:xz") as archive:
        for path in sorted([*folder.glob("data/*/*"), folder / "answers.json"]):
            if not path.name.startswith("LOG"):
                content = path.read_bytes()
                assert bytes(folder) not in content, f"{path} names its place"
                member = tarfile.TarInfo(str(path.relative_to(folder)))
                member.size = len(content)
                archive.addfile(member, io.BytesIO(content))


@contextmanager
def recording(name: str, commit: str) -> Iterator[tuple[Path, Path]]:
    """Yield the source of a commit and an empty folder, which then becomes the fixture `name`."""
    with tempfile.TemporaryDirectory() as source, tempfile.TemporaryDirectory() as folder:
        code = subprocess.check_output(["git", "archive", commit], cwd=ROOT)
        subprocess.run(["tar", "-x", "-C", source], input=code, check=True)
        yield Path(source), Path(folder)
        pack(Path(folder), Path(__file__).with_name("fixtures") / f"{name}.tar.xz")
        print(f"wrote {name}")


def main(names: Sequence[str]) -> None:
    for name in names or FIXTURES:
        fixture = FIXTURES[name]
        with recording(name, fixture.commit or RELEASES[fixture.format]) as (source, folder):
            make(fixture, source, folder)


if __name__ == "__main__":
    main(sys.argv[1:])
