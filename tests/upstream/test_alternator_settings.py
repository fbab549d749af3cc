"""Trinamo in front of an Alternator with roles, `forbid_rmw`, vector indexes or too much load."""

import json
import random
from urllib.parse import urlsplit

import pytest
import trio
from structlog.testing import capture_logs

from cli.calls import error_of as complaint_of
from cli.calls import output_of
from trinamo.client import Set, connect
from trinamo.client.errors import ValidationError
from trinamo.model.requests.errors import ApiError
from trinamo.model.requests.signing import Credentials
from trinamo.server.layers.behaviors.at_random import RandomChaos
from trinamo.server.layers.chain import Place
from trinamo.server.upstream.forwarder import RemoteFailed
from upstream.alternator import ISOLATION, alternator, alternator_in_thread
from upstream.alternator_roles import EVERYTHING, Role
from upstream.alternator_vectors import NEAR, NEAR_ON_AWS
from upstream.engines import as_remote, error_of, front, key, puts, table
from upstream.test_alternator import INDEX, ON, PARCELS, put, watched

HASH = "$6$salt/with$odd./characters"
COURIER = Credentials("courier", HASH)


def granting(*grants):
    return {"courier": Role(HASH, grants)}


@pytest.fixture
def keys(monkeypatch):
    """Return a function that puts keys into the environment. There are none at first."""

    def set_keys(name, secret):
        monkeypatch.setenv("AWS_ACCESS_KEY_ID", name)
        monkeypatch.setenv("AWS_SECRET_ACCESS_KEY", secret)

    set_keys("", "")
    return set_keys


# -- roles ----------------------------------------------------------------------------------------------------

REJECTED = [
    (
        ("", ""),
        "User not found: any (no credentials were given: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY",
    ),
    (("courier", "the password"), "wrong signature (check AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY"),
]


@pytest.mark.parametrize(("given", "cause"), REJECTED)
async def test_a_start_with_missing_or_wrong_credentials_names_them(
    autojump_clock, tmp_path, keys, given, cause
):
    keys(*given)
    async with alternator(roles=granting()) as engine:
        with pytest.RaisesGroup(RemoteFailed, flatten_subgroups=True) as raised:
            async with front(engine.url, tmp_path):
                pass
    assert raised.group_contains(RemoteFailed, match=cause.replace("(", r"\("))


@pytest.mark.slow
def test_a_copy_names_the_side_and_the_credentials_or_the_grant_that_it_lacks(
    engine, keys, tmp_path, monkeypatch
):
    monkeypatch.chdir(tmp_path)
    engine.request("CreateTable", table("parcels"))
    engine.request("BatchWriteItem", puts("parcels", 2))
    with alternator_in_thread(roles=granting("CREATE", "SELECT"), write_isolation="forbid_rmw") as scylla:
        words = "copy", engine.url, scylla.url
        for given, cause in REJECTED:
            keys(*given)
            line = complaint_of(*words, status=1)
            assert f"at the target: UnrecognizedClientException: {cause}, or give --target-profile)" in line
        keys("courier", HASH)
        line = complaint_of(*words, status=1)
        assert line.endswith("no MODIFY access on parcels (run the same command to resume the copy)\n")
        scylla.roles["courier"].grants.add("MODIFY parcels")
        assert json.loads(output_of(*words, "--repair")[0]) == {
            "table": "parcels",
            "items": 2,
            "differing": 0,
        }


@pytest.mark.slow
async def test_a_role_that_cannot_create_tables_starts_with_those_that_exist(autojump_clock, tmp_path):
    async with (
        alternator(roles=granting("SELECT parcels")) as engine,
        front(engine.url, tmp_path, credentials=COURIER) as cluster,
    ):
        await engine.ask("CreateTable", table("parcels", GlobalSecondaryIndexes=[INDEX]))
        await cluster.load(table("parcels"))
        assert (await cluster.request("Scan", PARCELS))["Items"] == []
        denied = await error_of(cluster, "Scan", {**PARCELS, "IndexName": "by-id"})
        assert denied.code == "AccessDeniedException"
        with pytest.raises(ValueError, match=r"table routes: AccessDeniedException: .* no CREATE access"):
            await cluster.load(table("routes"))


@pytest.mark.slow
async def test_a_trigger_without_a_grant_for_the_log_says_so_once_and_recovers(autojump_clock, tmp_path):
    roles = granting("CREATE", "MODIFY", "SELECT parcels")
    async with (
        alternator(roles=roles, shards=2, delay_s=0) as engine,
        front(engine.url, tmp_path, credentials=COURIER) as cluster,
    ):
        await cluster.load(table("parcels", StreamSpecification=ON))
        with capture_logs() as logs, trio.fail_after(120):
            trigger, seen = await watched(cluster)
            await put(cluster, "held")
            with pytest.raises(ApiError, match="no SELECT access on parcels_scylla_cdc_log"):
                await trigger.caught_up()
            await trio.sleep(1)
            roles["courier"].grants.add("SELECT parcels_scylla_cdc_log")
            await trigger.caught_up()
        assert seen == ["held"]
        assert [each["event"] for each in logs if each["log_level"] == "warning"] == [
            "trigger cannot read the stream"
        ]


async def test_a_reset_names_the_grant_that_it_lacks(autojump_clock, tmp_path):
    async with (
        alternator(roles=granting(*EVERYTHING - {"DROP"})) as engine,
        front(engine.url, tmp_path, credentials=COURIER) as cluster,
    ):
        await cluster.load(table("parcels"))
        with pytest.raises(Exception, match=r"parcels was not removed: .* no DROP access"):
            await cluster.reset()


# -- write isolation ------------------------------------------------------------------------------------------


@pytest.mark.slow
async def test_initial_items_triggers_and_resets_need_no_write_that_reads(autojump_clock, tmp_path):
    declared = {"tables": [table("parcels", StreamSpecification=ON)], "items": {"parcels": [key("first")]}}
    (tmp_path / "tables.json").write_text(json.dumps(declared))
    async with (
        alternator(write_isolation="forbid_rmw", shards=1) as engine,
        front(as_remote(engine.url), tmp_path, temporary=True) as cluster,
        connect(cluster) as client,
    ):
        await cluster.load(tmp_path / "tables.json")
        trigger, seen = await watched(cluster)
        parcels = client.table("parcels")
        await parcels.update({"id": "second"}, Set("weight", 2), returning=None)
        one = {**PARCELS, "Key": key("second"), "ExpressionAttributeValues": {":n": {"N": "1"}}}
        for rejected in "SET w = :n + w", "SET w = if_not_exists(w, :n)", "SET m.w = :n", "ADD w :n":
            with pytest.raises(ValidationError, match="forbid_rmw"):
                await client.call("UpdateItem", one | {"UpdateExpression": rejected})
        await trigger.caught_up()
        assert seen == ["first", "second"]
        await cluster.reset()
        assert await engine.names() == []


def test_the_command_updates_an_item_unless_the_update_itself_must_read_it():
    with alternator_in_thread() as scylla:
        scylla.request("CreateTable", table("parcels", Tags=[{"Key": ISOLATION, "Value": "f"}]))
        scylla.request("PutItem", {**PARCELS, "Item": key() | {"to": {"S": "Oslo"}}})
        words = "item", "update", "--endpoint", scylla.url, "parcels", '{"id": "a"}'
        assert json.loads(output_of(*words, "SET weight = 2")[0]) == {"id": "a", "to": "Oslo", "weight": 2}
        assert "forbid_rmw" in complaint_of(*words, "SET weight = weight + 1", status=1)


# -- load, and requests beside the API --------------------------------------------------------------------------


@pytest.mark.slow
async def test_a_start_initial_tables_and_a_reset_outlast_an_overloaded_node(autojump_clock, tmp_path):
    async with alternator() as engine:
        engine.overloaded_for = 1
        async with front(engine.url, tmp_path) as cluster:
            engine.overloaded_for = 3
            await cluster.load(table("parcels"))
            engine.overloaded_for = 3
            await cluster.reset()
            assert await engine.names() == []
            engine.overloaded_for = 10_000
            with pytest.raises(ValueError, match="table parcels: RequestLimitExceeded"):
                await cluster.load(table("parcels"))


async def get(url, path):
    async with await trio.open_tcp_stream("127.0.0.1", urlsplit(url).port) as stream:
        await stream.send_all(f"GET {path} HTTP/1.1\r\nHost: {urlsplit(url).netloc}\r\n\r\n".encode())
        received = b""
        while not received.partition(b"\r\n\r\n")[2]:
            received += await stream.receive_some()
        return received.partition(b"\r\n\r\n")[2].decode()


async def test_no_discovery_leads_a_client_past_trinamo(autojump_clock, tmp_path):
    async with (
        alternator(roles=granting()) as engine,
        front(engine.url, tmp_path, credentials=COURIER) as cluster,
        connect(engine.url, credentials=COURIER) as direct,
    ):
        address, nodes = urlsplit(engine.url).netloc, await get(engine.url, "/localnodes")
        assert (await get(engine.url, "/"), json.loads(nodes)) == (f"healthy: {address}", ["127.0.0.1"])
        assert address in str(await direct.call("DescribeEndpoints", {}))
        assert (await get(cluster.url, "/")).startswith("healthy")
        assert address not in await get(cluster.url, "/")
        assert "127.0.0.1" not in await get(cluster.url, "/localnodes")
        assert address not in str(await cluster.request("DescribeEndpoints", {}))


async def test_a_name_that_is_too_long_only_with_the_prefix_says_so(autojump_clock, tmp_path):
    async with alternator() as engine, front(engine.url, tmp_path, temporary=True) as cluster:
        await cluster.load(table("p" * 160))
        rejected = await error_of(cluster, "CreateTable", table("p" * 180))
        assert rejected.code == "ValidationException"
        assert rejected.message.endswith("(Trinamo adds a prefix of 23 characters to the table name)")
        assert "prefix" not in (await error_of(cluster, "CreateTable", table("short", KeySchema=[]))).message
        has_room_for = cluster._cluster.engine._engine.has_room_for  # a comparison skips the others
        assert (has_room_for("p" * 169), has_room_for("p" * 170)) == (True, False)


# -- vector search --------------------------------------------------------------------------------------------


@pytest.mark.slow
async def test_a_vector_search_keeps_its_neighbors_under_faults_and_chaos(autojump_clock, tmp_path):
    search = {
        **PARCELS,
        "IndexName": "near",
        "Limit": 3,
        "VectorSearch": {"QueryVector": {"L": [{"N": "9"}]}},
    }
    async with (
        alternator() as engine,
        front(as_remote(engine.url), tmp_path, temporary=True) as cluster,
        connect(cluster) as client,
    ):
        await client.call("CreateTable", table("parcels", VectorIndexes=[NEAR]))
        for number in "1234":
            await client.call("PutItem", {**PARCELS, "Item": key(number) | {"spot": {"L": [{"N": number}]}}})
        for disturb in (
            lambda: None,
            lambda: cluster.faults.short_pages(items=1),
            lambda: cluster._cluster.layers.set(Place.CHAOS, RandomChaos(0.5, random.Random(0), float, int)),
        ):
            disturb()
            for _ in range(3):
                assert (await client.call("Query", search))["Items"] == [key("4"), key("3"), key("2")]


@pytest.mark.slow
@pytest.mark.parametrize("cause", ["VectorAttribute needs Dimensions", "the server ignores this setting"])
async def test_an_initial_vector_index_of_aws_is_named_and_left_out(autojump_clock, tmp_path, capsys, cause):
    async with alternator() as engine, front(engine.url, tmp_path) as cluster:
        if "ignores" in cause:  # as a release without vector search does
            engine.on("CreateTable", lambda _: engine.ask("CreateTable", table("parcels")))
        await cluster.load(table("parcels", VectorIndexes=[NEAR_ON_AWS]))
        assert f"{cause}; VectorIndexes of table parcels is left out" in capsys.readouterr().err


async def test_an_initial_table_is_ready_if_its_description_has_no_status(autojump_clock, tmp_path):
    async def describe(request):
        described = (await engine.ask("DescribeTable", request))["Table"]
        return {"Table": {name: each for name, each in described.items() if name != "TableStatus"}}

    async with alternator() as engine, front(engine.url, tmp_path) as cluster:
        engine.on("DescribeTable", describe)
        await cluster.load(table("parcels"))
        assert await engine.names() == ["parcels"]


# -- records and capacity -------------------------------------------------------------------------------------


@pytest.mark.slow
@pytest.mark.parametrize(("compatible", "events"), [(False, ["INSERT"] * 3), (True, ["INSERT", "MODIFY"])])
async def test_triggers_and_usage_report_what_the_engine_does(autojump_clock, tmp_path, compatible, events):
    seen = []

    async def handler(event):
        seen.extend(record["eventName"] for record in event["Records"])

    async with alternator(shards=1) as engine, front(engine.url, tmp_path) as cluster:
        engine.streams.increased_compatibility = compatible
        await cluster.load(table("parcels", StreamSpecification=ON))
        trigger = await cluster.trigger("parcels", handler)
        with cluster.usage() as used:
            for item in key() | {"label": {"S": "x" * 2500}}, key(), key():
                await cluster.request("PutItem", {**PARCELS, "Item": item, "ReturnConsumedCapacity": "NONE"})
        await trigger.caught_up()
        assert (seen, used.write_units) == (events, 5)  # DynamoDB would count the old item too
