"""Sandboxes: keys with their own copy of the initial tables."""

import gc
import json
from concurrent.futures import ThreadPoolExecutor
from contextlib import asynccontextmanager

import boto3
import pytest
import trio
from botocore.config import Config as ClientConfig
from botocore.exceptions import ClientError

from dynamodb.support.backing_up import ALL, ARN, Db, database, defined, keys
from dynamodb.support.server import serving
from permissions.requests import allow, policy
from trinamo.client.control import ControlClient, ControlRefused
from trinamo.gateway.control_errors import BadControlRequest
from trinamo.gateway.dispatcher import Dispatcher
from trinamo.lsm.rocks import _Cursor
from trinamo.model.requests.errors import ApiError
from trinamo.model.requests.signing import Credentials
from trinamo.server.config import Config
from trinamo.server.init.loader import InitialLoader
from trinamo.server.init.source import Source
from trinamo.server.init.tables import InitialTable
from trinamo.server.launch.clusters import open_cluster
from trinamo.server.remote import Remote
from trinamo.server.sandboxes import sandboxes
from trinamo.server.service.control_api import routes_of

TABLE = {
    "TableName": "notes",
    "KeySchema": keys("pk"),
    "AttributeDefinitions": defined("pk", "g"),
    "GlobalSecondaryIndexes": [{"IndexName": "by-g", "KeySchema": keys("g"), "Projection": ALL}],
    "StreamSpecification": {"StreamEnabled": True, "StreamViewType": "NEW_IMAGE"},
    "BillingMode": "PAY_PER_REQUEST",
}
NAMESPACES = [{}, {"shared": True}, {"one_account": True}]


def item(pk):
    return {"pk": {"S": pk}, "g": {"S": "g"}}


INITIAL = [InitialTable(Source("notes.json"), "notes", None, TABLE, (), [item("initial")])]


class Client:
    """Sends requests with a key, as a port does: `await client.Scan(TableName="notes")`."""

    def __init__(self, cluster, key="any", region="us-east-1", id_=None):
        self.cluster, self.key, self.region, self.id = cluster, key, region, id_

    def __getattr__(self, operation):
        async def call(**request):
            port = Dispatcher(self.cluster.handle, entrance=self.cluster.permissions.entrance)
            caller = port.caller(self.key, self.region)
            status, body = await port.perform(operation, json.dumps(request).encode(), caller)
            response = json.loads(body or b"{}")
            if status != 200:
                message = response.get("message") or response.get("Message")
                raise ApiError(response["__type"].rpartition("#")[2], message)
            return response

        return call

    async def put(self, pk):
        await self.PutItem(TableName="notes", Item=item(pk))

    async def notes(self, **more):
        return sorted(each["pk"]["S"] for each in (await self.Scan(TableName="notes", **more))["Items"])

    async def control(self, method, path, **body):
        return await routes_of(self.cluster).perform(method, path, body)

    async def sandbox(self, **body):
        made = await self.control("POST", "sandboxes", **body)
        return Client(self.cluster, made["AccessKeyId"], id_=made["id"])

    async def do(self, name, /, **body):
        return await self.control("POST", f"sandboxes/{self.id}/{name}", **body)

    async def delete(self):
        return await self.control("DELETE", f"sandboxes/{self.id}")

    async def accounts(self):
        return {each["account"] for each in (await self.control("GET", "cluster"))["tables"]}


@asynccontextmanager
async def outside(**settings):
    """Yield a client without a sandbox, in a cluster that was started with the initial tables."""
    async with database(**settings) as db:
        db.cluster.sandboxes.initial_tables = INITIAL
        await InitialLoader(db.cluster.handle, db.cluster.clock, "us-east-1").load(INITIAL)
        yield Client(db.cluster)


async def code_of(request):
    with pytest.raises(ApiError) as raised:
        await request
    return raised.value.code


@pytest.mark.parametrize("settings", NAMESPACES, ids=str)
async def test_a_sandbox_has_the_initial_items_and_nothing_of_others(autojump_clock, settings):
    async with outside(**settings) as out:
        await out.put("outside")
        await Db(out.cluster).create("private")
        one, other = await out.sandbox(), await out.sandbox()
        await one.put("one")
        await other.ExecuteStatement(Statement="INSERT INTO notes VALUE {'pk': 'other', 'g': 'g'}")
        assert await one.notes() == await one.notes(IndexName="by-g") == ["initial", "one"]
        assert await other.notes() == ["initial", "other"]
        assert await out.notes() == ["initial", "outside"]
        assert (await one.ListTables())["TableNames"] == ["notes"]
        assert [one.id in each["StreamArn"] for each in (await one.ListStreams())["Streams"]] == [True]
        with pytest.raises(ApiError, match=r"Requested resource not found$"):  # without a hint
            await one.Scan(TableName="private")
        elsewhere = Client(out.cluster, one.key, "eu-west-1")
        if "shared" in settings:
            assert await elsewhere.notes() == ["initial", "one"]
        else:
            assert (await elsewhere.ListTables())["TableNames"] == []


@pytest.mark.slow
@pytest.mark.parametrize("settings", NAMESPACES, ids=str)
async def test_no_arn_leads_out_of_a_sandbox_even_if_a_policy_allows_it(autojump_clock, settings):
    async with outside(**settings) as out:
        box, other = await out.sandbox(), await out.sandbox()
        await out.control("POST", "acting", policy=policy(allow()))
        for owner in out, other:
            table = (await owner.DescribeTable(TableName="notes"))["Table"]
            arn, stream = table["TableArn"], table["LatestStreamArn"]
            grant = {"Effect": "Allow", "Principal": {"AWS": box.id}, "Action": "dynamodb:*", "Resource": arn}
            await owner.PutResourcePolicy(ResourceArn=arn, Policy=json.dumps(policy(grant)))
            backup = (await owner.CreateBackup(TableName="notes", BackupName="first"))["BackupDetails"]
            shard = (await owner.DescribeStream(StreamArn=stream))["StreamDescription"]["Shards"][0]
            iterator = await owner.GetShardIterator(
                StreamArn=stream, ShardId=shard["ShardId"], ShardIteratorType="TRIM_HORIZON"
            )
            put = {"Put": {"TableName": arn, "Item": item("x")}}
            requests = {
                "Scan": {"TableName": arn},
                "PutItem": put["Put"],
                "BatchGetItem": {"RequestItems": {arn: {"Keys": [{"pk": {"S": "initial"}}]}}},
                "TransactWriteItems": {"TransactItems": [put]},
                "DeleteTable": {"TableName": arn},
                "ListTagsOfResource": {"ResourceArn": arn},
                "DescribeStream": {"StreamArn": stream},
                "GetRecords": iterator,
                "DescribeBackup": {"BackupArn": backup["BackupArn"]},
                "DeleteBackup": {"BackupArn": backup["BackupArn"]},
                "RestoreTableFromBackup": {"BackupArn": backup["BackupArn"], "TargetTableName": "copy"},
            }
            for operation, request in requests.items():
                # The ARN of the server's own table or stream means the sandbox's (test_sandbox_arns.py).
                if owner is other or operation == "GetRecords" or "BackupArn" in request:
                    code = await code_of(getattr(box, operation)(**request))
                    assert code == "AccessDeniedException", operation
        own = (await box.DescribeTable(TableName="notes"))["Table"]["TableArn"]
        assert (await box.Scan(TableName=own))["Count"] == 1


@pytest.mark.slow
@pytest.mark.parametrize("settings", NAMESPACES[:2], ids=str)
async def test_policies_and_the_least_policy_treat_a_sandbox_as_the_default_account(autojump_clock, settings):
    async with outside(**settings) as out:
        box = await out.sandbox()
        await box.put("a")
        least = await out.control("GET", "policy")
        assert [(each["Action"], each["Resource"]) for each in least["Statement"]] == [
            (["dynamodb:PutItem"], [f"{ARN}notes"])
        ]
        issued = await out.control("POST", "credentials", policy=least, account=box.id)
        await out.control("POST", "acting", policy=least)
        for writer in box, Client(out.cluster, issued["AccessKeyId"]):
            await writer.put(writer.key)
            assert await code_of(writer.notes()) == "AccessDeniedException"
        await out.control("DELETE", "acting")
        assert await box.notes() == sorted(["initial", "a", box.key, writer.key])
        await box.delete()
        assert await code_of(writer.put("late")) == "UnrecognizedClientException"
        assert (await out.control("GET", "permissions"))["keys"] == []


@pytest.mark.slow
@pytest.mark.parametrize("settings", NAMESPACES[:2], ids=str)
async def test_faults_usage_and_findings_belong_to_one_sandbox(autojump_clock, settings):
    async with outside(**settings) as out:
        box, other = await out.sandbox(name="first test"), await out.sandbox()
        await out.control("POST", "faults", verb="throttle", sandbox=box.id, operation="GetItem")
        await out.control("POST", "faults", verb="fail_before", sandbox=box.id, operation="ListTables")
        await out.control("POST", "faults", verb="index_lag", sandbox=box.id, lag_ms=60_000)
        get = {"TableName": "notes", "Key": {"pk": {"S": "initial"}}}
        for client in out, other:
            await client.GetItem(**get)
            await client.ListTables()
            await client.put("new")
            assert await client.notes(IndexName="by-g") == ["initial", "new"]
        assert await code_of(box.GetItem(**get)) == "ThrottlingException"
        assert await code_of(box.ListTables()) == "InternalServerError"
        await box.put("new")
        assert await box.notes(IndexName="by-g") == ["initial"]
        await box.UpdateItem(**get, UpdateExpression="ADD n :n", ExpressionAttributeValues={":n": {"N": "1"}})
        usage = await out.control("GET", "usage", account=box.id)

        report, of_other = await box.delete(), await other.delete()
        assert (report["name"], report["requests"], of_other["requests"]) == ("first test", 5, 4)
        assert [each["verb"] for each in report["faults"]] == ["throttle", "fail_before", "index_lag"]
        assert [each["fired"] for each in report["faults"][:2]] == [1, 1]
        assert report["usage"]["totals"] == usage["totals"] != of_other["usage"]["totals"]
        rules = [{each["rule"] for each in shown["findings"]} for shown in (report, of_other)]
        assert ["applied-twice" in each for each in rules] == [True, False]
        assert await out.control("GET", "faults") == {"faults": []}
        with pytest.raises(BadControlRequest, match="there is no sandbox"):
            await out.control("POST", "faults", verb="throttle", sandbox=box.id)


@pytest.mark.slow
async def test_a_request_that_outlasts_its_test_reaches_no_later_data(autojump_clock):
    async def late(client, code):
        assert await code_of(client.put("late")) == code

    async with outside() as out:
        box = await out.sandbox()
        for end, code in (
            (lambda: box.do("reset"), "ValidationException"),
            (box.delete, "UnrecognizedClientException"),
        ):
            assert await box.notes() == ["initial"]
            await out.control("POST", "faults", verb="delay", sandbox=box.id, ms=30_000)
            async with trio.open_nursery() as nursery:
                nursery.start_soon(late, box, code)
                await trio.sleep(0.1)
                await end()
        for key in box.key, box.id:
            await late(Client(out.cluster, key), "UnrecognizedClientException")
        assert await out.notes() == await (await out.sandbox()).notes() == ["initial"]
        assert await box.delete() == {}  # a 404


@pytest.mark.slow
async def test_a_reset_returns_to_a_checkpoint_with_the_same_keys(autojump_clock):
    async with outside() as out:
        box, other = await out.sandbox(name="one"), await out.sandbox()
        await other.put("other")
        await box.put("file")
        assert await box.do("checkpoint") == {"checkpoint": 1}
        await box.put("suite")
        assert await box.do("checkpoint") == {"checkpoint": 2}
        await box.put("test")
        await Db(out.cluster, box.id).create("scratch")
        assert (await box.do("reset", name="two"))["name"] == "one"
        assert await box.notes() == await box.notes(IndexName="by-g") == ["file", "initial", "suite"]
        assert (await box.ListTables())["TableNames"] == ["notes"]
        table = await box.DescribeTable(TableName="notes")
        report = await box.do("reset")
        assert (report["name"], report["requests"]) == ("two", 4)
        assert (
            await box.DescribeTable(TableName="notes") == table
        )  # nothing was written, so nothing is replaced
        await out.control("POST", "reset", account=box.id)
        await box.do("reset")
        assert await box.notes() == ["file", "initial", "suite"]
        await box.do("reset", checkpoint=1)
        assert await box.notes() == ["file", "initial"]
        with pytest.raises(BadControlRequest, match="the last checkpoint of the sandbox is 1"):
            await box.do("reset", checkpoint=2)
        await box.do("reset", checkpoint=0)
        assert (await box.notes(), await other.notes()) == (["initial"], ["initial", "other"])


@pytest.mark.slow
async def test_a_reset_ends_faults_and_usage_and_new_requests_wait_for_it(autojump_clock):
    async with outside() as out:
        box = await out.sandbox()
        await box.put("earlier")
        await out.control("POST", "faults", verb="delay", sandbox=box.id, operation="Scan", ms=1_000)
        async with trio.open_nursery() as nursery:
            nursery.start_soon(box.notes)  # the reset waits for this one
            await trio.sleep(0.1)
            nursery.start_soon(box.do, "reset")
            await trio.sleep(0.1)
            await box.put("next")
        report = await box.control("GET", f"sandboxes/{box.id}")
        assert (report["faults"], report["usage"]["totals"]["requests"]) == ([], 1)
        assert await box.notes() == ["initial", "next"]


@pytest.mark.slow
async def test_a_reset_to_a_checkpoint_removes_the_exports_of_the_test(autojump_clock):
    async with outside() as out:
        box = await out.sandbox()
        recovery = {"PointInTimeRecoveryEnabled": True}
        await box.UpdateContinuousBackups(TableName="notes", PointInTimeRecoverySpecification=recovery)
        await box.do("checkpoint")
        arn = (await box.DescribeTable(TableName="notes"))["Table"]["TableArn"]
        await box.ExportTableToPointInTime(TableArn=arn, S3Bucket="bucket")
        assert len((await box.ListExports())["ExportSummaries"]) == 1
        await box.do("reset")
        assert (await box.ListExports())["ExportSummaries"] == []


async def test_a_reset_removes_what_another_key_has_written_by_arn(autojump_clock):
    async with outside() as out:
        box = await out.sandbox()
        arn = (await box.DescribeTable(TableName="notes"))["Table"]["TableArn"]
        await out.PutItem(TableName=arn, Item=item("outside"))
        assert await box.notes() == ["initial", "outside"]
        await box.do("reset")
        assert await box.notes() == ["initial"]


@pytest.mark.slow
async def test_the_snapshots_of_a_sandbox_end_with_it(autojump_clock):
    async with outside() as out:
        box = await out.sandbox(ttl=3)
        of_box = await out.control("POST", "snapshot", account=box.id)
        of_cluster = await out.control("POST", "snapshot")
        await trio.sleep(5)
        await out.control("POST", "restore", **of_cluster)
        with pytest.raises(BadControlRequest, match="there is no snapshot"):
            await out.control("POST", "restore", **of_box)


async def test_a_sandbox_of_a_shared_server_is_shown_only_its_own_global_tables(autojump_clock):
    async with outside(shared=True) as out:
        box, other = await out.sandbox(), await out.sandbox()
        for client in out, box:
            await client.UpdateTable(
                TableName="notes", ReplicaUpdates=[{"Create": {"RegionName": "eu-west-1"}}]
            )
        for account, owners in (box.id, [box.id]), (other.id, []), ("1" * 12, ["0" * 12]):
            shown = await out.control("GET", "regions", account=account)
            assert [each["account"] for each in shown["tables"]] == owners


async def test_a_split_by_name_prefers_the_table_outside_of_sandboxes(autojump_clock):
    async with outside() as out:
        box = await out.sandbox()
        await box.notes()
        await out.DeleteTable(TableName="notes")
        await out.CreateTable(**TABLE)  # now the catalog lists it after that of the sandbox
        await out.control("POST", "split", table="notes", key={"pk": {"S": "middle"}})
        records = out.cluster.nodes[0].view.tables.values()
        assert {each.owner: len(each.partitions) for each in records if each.is_visible} == {
            "0" * 12: 2,
            box.id: 1,
        }


@pytest.mark.slow
async def test_snapshots_of_the_cluster_leave_sandboxes_alone_and_its_reset_ends_them(autojump_clock):
    async with outside() as out:
        reports = []
        out.cluster.sandboxes.on_report.append(reports.append)
        gone = await out.sandbox()
        snapshot = await out.control("POST", "snapshot")
        await gone.delete()
        box = await out.sandbox()
        await out.control("POST", "restore", **snapshot)
        assert await out.accounts() == {"0" * 12, box.id}
        await out.control("POST", "reset")
        assert await code_of(box.notes()) == "UnrecognizedClientException"
        assert [each["id"] for each in reports] == [gone.id, box.id]
        assert await (await out.sandbox()).notes() == ["initial"]


@pytest.mark.slow
async def test_idle_sandboxes_expire_and_their_number_is_bounded(autojump_clock, monkeypatch):
    monkeypatch.setattr(sandboxes, "SANDBOXES_MAX", 2)
    async with outside() as out:
        idle, busy = await out.sandbox(ttl=3), await out.sandbox(ttl=3)
        with pytest.raises(BadControlRequest, match="there are already 2 sandboxes"):
            await out.sandbox()
        for _ in range(3):
            await trio.sleep(2)
            await busy.notes()
        assert await code_of(idle.notes()) == "UnrecognizedClientException"
        assert await out.accounts() == {"0" * 12, busy.id}
        await trio.sleep(5)
        assert await out.control("GET", "sandboxes") == {"sandboxes": []}
        assert not out.cluster.layers.active


@pytest.mark.slow
async def test_a_restart_ends_the_keys_of_sandboxes_and_a_reset_removes_their_tables(
    autojump_clock, tmp_path
):
    async with outside(data=tmp_path) as out:
        box = await out.sandbox()
        await box.notes()
    async with outside(data=tmp_path) as out:
        assert await code_of(Client(out.cluster, box.key).notes()) == "UnrecognizedClientException"
        await out.control("POST", "reset", account=box.id)
        assert await out.accounts() == {"0" * 12}


@pytest.mark.slow
async def test_an_ordinary_account_with_the_prefix_of_sandboxes_keeps_its_tables(autojump_clock, tmp_path):
    account = "000735123456"
    async with outside(data=tmp_path) as out:
        await Client(out.cluster, account).CreateTable(**TABLE)
        await Client(out.cluster, account).put("mine")
    async with outside(data=tmp_path) as out:
        await out.sandbox()
        await trio.sleep(3)
        assert await Client(out.cluster, account).notes() == ["mine"]


@pytest.mark.slow
@pytest.mark.parametrize("settings", NAMESPACES[:2], ids=str)
@pytest.mark.parametrize("account", ["000735123456", "000735000000"])
async def test_an_ordinary_account_with_the_prefix_is_no_sandbox(autojump_clock, settings, account):
    async with outside(nodes=1, **settings) as out:
        await out.sandbox()
        ordinary = Client(out.cluster, account)
        assert (await ordinary.Scan(TableName=f"{ARN}notes"))["Count"] == 1
        if not settings:
            await ordinary.CreateTable(**TABLE)
        snapshot = await out.cluster.snapshots.take()
        await ordinary.put("later")
        assert ("later" in await out.notes()) == bool(settings)
        await out.cluster.snapshots.restore(snapshot)
        assert "later" not in await ordinary.notes()


async def test_bad_requests_get_one_line(autojump_clock):
    async with outside() as out:
        for body, line in (
            ({"tables": []}, "a sandbox takes name, ttl, advice, region, triggers, not 'tables'"),
            ({"ttl": True}, "ttl must be a number of seconds"),
            ({"name": 1}, "name must be a string"),
            ({"region": "a b"}, "region must be a Region"),
        ):
            with pytest.raises(BadControlRequest, match=line):
                await out.sandbox(**body)
        box = await out.sandbox(region="eu-west-1")
        assert await Client(out.cluster, box.key, "eu-west-1").notes() == ["initial"]
        with pytest.raises(BadControlRequest, match="checkpoint must be an integer"):
            await box.do("reset", checkpoint=-1)
        with pytest.raises(BadControlRequest, match="not 'sandbox'"):
            await out.control("POST", "faults", verb="isolate", node="n1", sandbox=box.id)
    with pytest.raises(BadControlRequest, match="do not work with --upstream"):
        await Client(open_cluster(Config(upstream=Remote(target="http://127.0.0.1:9")))).sandbox()


@pytest.mark.slow
async def test_reusing_partitions_makes_no_reverse_scan(autojump_clock, monkeypatch):
    """Such a scan passes the tombstones of all earlier sandboxes, so each sandbox would be slower than the last."""
    scans, scan_back = [], _Cursor.scan_back
    monkeypatch.setattr(_Cursor, "scan_back", lambda *given: scans.append(given) or scan_back(*given))
    async with outside() as out:
        for _ in range(3):
            box = await out.sandbox()
            await box.notes()
            await box.delete()
    assert scans == []


@pytest.mark.slow
@pytest.mark.soak
async def test_500_sandboxes_in_a_row_leave_nothing_behind(autojump_clock):
    async def objects_after(count):
        for number in range(count):
            box = await out.sandbox()
            await box.put(str(number))
            assert await box.notes() == [str(number), "initial"]
            await box.delete()
        await trio.sleep(30)
        gc.collect()
        return len(gc.get_objects())

    async with outside() as out:
        early = await objects_after(250)
        assert await objects_after(250) - early < 250 * 10


@pytest.mark.soak_cases("('--processes',)")
@pytest.mark.slow
@pytest.mark.parametrize("flags", [("--shared",), ("--processes",)], ids=str)
def test_twenty_sandboxes_at_once_see_nothing_of_each_other(tmp_path, flags):
    (tmp_path / "init").mkdir()
    (tmp_path / "init/notes.json").write_text(json.dumps(TABLE))
    (tmp_path / "keys").write_text("[a]\naws_access_key_id = admin\naws_secret_access_key = secret\n")

    def control(method, name, body=None, signer=("admin", "secret")):
        return ControlClient(server.url, 60).request(
            method, name, body or {}, None, Credentials(*signer), "us-east-1"
        )

    def client_of(box, secret=None):
        return boto3.client(
            "dynamodb",
            "us-east-1",
            endpoint_url=server.url,
            aws_access_key_id=box["AccessKeyId"],
            aws_secret_access_key=secret or box["SecretAccessKey"],
            config=ClientConfig(retries={"total_max_attempts": 1}),
        )

    def use(box, client):
        def notes():
            return sorted(each["pk"]["S"] for each in client.scan(TableName="notes")["Items"])

        client.put_item(TableName="notes", Item=item(box["id"]))
        control("POST", f"sandboxes/{box['id']}/checkpoint")
        client.put_item(TableName="notes", Item=item("test"))
        assert notes() == [box["id"], "test"]
        assert control("POST", f"sandboxes/{box['id']}/reset")["requests"] == 3
        assert notes() == [box["id"]]
        assert control("DELETE", f"sandboxes/{box['id']}")["usage"]["totals"]["requests"] == 1
        with pytest.raises(ClientError, match="UnrecognizedClientException"):
            notes()

    with (
        serving("--init", str(tmp_path / "init"), "--auth", str(tmp_path / "keys"), *flags) as server,
        ThreadPoolExecutor(20) as pool,
    ):
        boxes = list(pool.map(lambda _: control("POST", "sandboxes"), range(20)))
        with pytest.raises(ClientError, match="InvalidSignatureException"):
            client_of(boxes[0], "guess").list_tables()
        signer = boxes[0]["AccessKeyId"], boxes[0]["SecretAccessKey"]
        assert [each["account"] for each in control("GET", "cluster", signer=signer)["tables"]] == [
            boxes[0]["id"]
        ]
        with pytest.raises(ControlRefused, match="affects all accounts"):
            control("GET", "sandboxes", signer=signer)
        list(pool.map(use, boxes, [client_of(box) for box in boxes]))
        assert [each["account"] for each in control("GET", "cluster")["tables"]] == ["0" * 12]
        assert server.complaints().count("\n") == 1  # about --init
