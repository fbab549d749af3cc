"""`GET /_trinamo/usage`, `trinamo usage`, and files of prices."""

import json
import time
from urllib.request import Request, urlopen

import attrs
import pytest
import trio
from structlog.testing import capture_logs

from cluster.clusters import running
from dynamodb.support.server import serving
from trinamo.cli.main import run
from trinamo.gateway.control_errors import BadControlRequest
from trinamo.gateway.http import sigv4
from trinamo.gateway.http.requests import RequestReader
from trinamo.model.requests.signing import Credentials, sign, stamp
from trinamo.server.service.control_api import routes_of
from trinamo.templates.price_file import read_prices
from trinamo.testing import cluster_in_thread
from trinamo.testing.clusters.running import RunningCluster
from trinamo.usage.prices import PRICES
from usage.shop import ACCOUNT, PLAIN, attributes, get, item, provisioned, put, schema, send

OTHER, THIRD = "111111111111", "222222222222"


async def test_a_report_has_the_load_of_each_partition_and_the_capacity_over_time(autojump_clock):
    async with running() as cluster:
        await cluster.ask("CreateTable", provisioned(PLAIN, 5, 5))
        await cluster.wall_clock.advance(120)
        more = {"ProvisionedThroughput": {"ReadCapacityUnits": 9, "WriteCapacityUnits": 5}}
        await cluster.ask("UpdateTable", {"TableName": "plain", **more})
        await trio.sleep(10)
        [table] = (await routes_of(cluster).perform("GET", "usage", {"series": "1"}))["tables"]
        first, second = table["series"]["provisioned"]
        assert (first[1:], second[1:], round((second[0] - first[0]) / 60)) == ([5, 5], [9, 5], 2)
    async with running(partitions=4) as cluster:
        await cluster.ask("CreateTable", PLAIN)
        for _ in range(3):
            await send(cluster, "PutItem", put("a"))
        await send(cluster, "Scan", {"TableName": "plain"})
        [table] = (await routes_of(cluster).perform("GET", "usage", {"series": "1"}))["tables"]
        heat = [each["seconds"] for each in table["series"]["partitions"]]
        assert sorted(sum(point[2] for point in points) for points in heat) == [0, 0, 0, 3]
        assert all(sum(point[1] for point in points) > 0 for points in heat)


@pytest.mark.slow
async def test_an_account_sees_only_its_own_keys_and_requests(autojump_clock):
    async with running() as cluster:
        await routes_of(cluster).perform("POST", "usage", {"begin": "r"})
        for account in ACCOUNT, OTHER:
            await send(cluster, "CreateTable", PLAIN, account=account)
            await send(cluster, "PutItem", put(f"key of {account}"), account=account)
        for query in {}, {"recording": "r", "series": "1"}:
            text = json.dumps(await routes_of(cluster).perform("GET", "usage", query | {"account": OTHER}))
            assert f"key of {OTHER}" in text
            assert ACCOUNT not in text
        await cluster.reset(account=OTHER)
        text = json.dumps(await routes_of(cluster).perform("GET", "usage", {"series": "1"}))
        assert (f"key of {ACCOUNT}" in text, OTHER in text) == (True, False)


async def test_a_recording_that_is_ended_to_make_room_is_logged(autojump_clock):
    async with running(nodes=1) as cluster:
        with capture_logs() as logs:
            for number in *range(16), 15, 16:
                await routes_of(cluster).perform("POST", "usage", {"begin": f"r{number}"})
        assert [each["recording"][-2:] for each in logs if each["log_level"] == "warning"] == ["r0"]
        with pytest.raises(BadControlRequest, match="only the last 16 are kept"):
            await routes_of(cluster).perform("GET", "usage", {"recording": "r0"})


async def test_wrong_control_requests_name_their_fault(autojump_clock):
    async with running(nodes=1) as cluster:
        for method, body, text in (
            ("GET", {"tabel": "x"}, "not 'tabel'"),
            ("GET", {"runs": "1e6"}, "runs must be an integer"),
            ("GET", {"runs": "0"}, "runs must be an integer"),
            ("GET", {"recording": "x"}, "no recording 'x'"),
            ("POST", {"begin": 1}, "begin"),
            ("DELETE", {"table": "x"}, "not 'table'"),
        ):
            with pytest.raises(BadControlRequest, match=text):
                await routes_of(cluster).perform(method, "usage", body)


@pytest.mark.slow
def test_the_command_shows_usage_with_the_prices_of_a_file(tmp_path, capsys, monkeypatch):
    def usage(*arguments):
        status = run(["usage", "--endpoint", cluster.url, *arguments])
        printed = capsys.readouterr()
        return printed.out if status == 0 else printed.err

    prices = tmp_path / "prices.yaml"
    prices.write_text("date: 2027-01-31\nstandard:\n  write_units_million: 1.50\n")
    with cluster_in_thread(nodes=1) as cluster:
        cluster.request("CreateTable", PLAIN)
        cluster.request("PutItem", put("\x1b[31m", 1500))
        cost = json.loads(usage("--runs", "2000000"))["cost"]
        assert (cost["prices_date"], cost["runs"]["on_demand"]) == (PRICES.date, pytest.approx(2.50))
        assert "there is no table 'a&b'" in usage("--table", "a&b")
        monkeypatch.setattr("trinamo.cli.admin.usage.is_interactive", lambda as_json: not as_json)
        text = usage("--prices", str(prices), "--table", "plain")
        assert all(each in text for each in ("PutItem", "$3.00", "Prices as of 2027-01-31", "100%"))
        assert "\x1b[31m" not in text
        assert "PutItem" in usage("--clear")
        assert "No item was read or written" in usage()
        prices.write_text(usage("--show-prices"))
        assert read_prices(prices) == PRICES


def test_a_file_replaces_only_the_prices_that_it_has(tmp_path):
    path = tmp_path / "prices.json"
    path.write_text('{"date": "2027-01-31", "standard": {"read_units_million": "0.2"},}', encoding="utf-16")
    standard = attrs.evolve(PRICES.standard, read_units_million=0.2)
    assert read_prices(path) == attrs.evolve(PRICES, date="2027-01-31", standard=standard)


@pytest.mark.parametrize(
    ("text", "reason"),
    [
        ("", "must be an object"),
        ("standard: {}", "need a date"),
        ("date: 01/02/2027", "date must have the form"),
        ("date: 2027-01-31\nstandard: {read_unit: 1}", "'read_unit' is not one of standard"),
        ("date: 2027-01-31\nstream_reads_million: 0,2", "stream_reads_million must be a number"),
        ("date: 2027-01-31\nstream_reads_million: -1", "stream_reads_million must be a number"),
        (
            "date: 2027-01-31\ncurrency: EUR",
            "read_units_million is missing, and the built-in price is not in EUR",
        ),
    ],
)
def test_a_wrong_file_of_prices_is_refused_with_its_name(tmp_path, text, reason):
    (tmp_path / "prices.yaml").write_text(text)
    with pytest.raises(ValueError, match=f"prices.yaml: .*{reason}"):
        read_prices(tmp_path / "prices.yaml")


def test_a_signature_covers_the_query_of_a_report():
    keys, now = Credentials("key", "secret"), 1_798_000_000.0
    path = "/_trinamo/usage?table=a%26b&runs=5"
    headers = sign({"host": "localhost"}, b"", keys, "us-east-1", stamp(now), method="GET", path=path)
    lines = "".join(f"{name}: {value}\r\n" for name, value in headers.items())
    for sent, is_valid in (path, True), (path.replace("=5", "=6"), False):
        reader = RequestReader()
        reader.receive(f"GET {sent} HTTP/1.1\r\n{lines}\r\n".encode())
        [request] = reader.requests
        refusal = sigv4.verify(request, sigv4.read_signature(request), {"key": sigv4.Secret("secret")}, now)
        assert (refusal is None) is is_valid


@pytest.mark.slow
def test_processes_have_one_usage_and_one_log_of_requests(tmp_path):
    (tmp_path / "prices.json").write_text('{"date": "2027-01-31"}')
    with serving("--processes", "--log", "requests", "--prices", str(tmp_path / "prices.json")) as server:
        cluster = RunningCluster(server.url, None, "us-east-1")
        cluster.request("CreateTable", PLAIN)
        last = server.view("requests")["last"]
        with cluster.usage() as used:
            for number in range(30):  # each on a connection of its own, which any process may accept
                cluster.request("PutItem", put(f"key {number}"))
                cluster.request("GetItem", get("key 0"))
        assert (used.requests, used.write_units, used.read_units, len(used.log)) == (60, 30, 15, 60)
        assert (used.hot_keys[0].read_units, used.report["cost"]["prices_date"]) == (15, "2027-01-31")
        logged = server.view(f"requests?after={last}")["requests"]
        assert [each["id"] for each in logged] == list(range(last + 1, last + 61))
        bodies = [
            server.view(f"requests/{each['id']}")["request"]
            for each in logged
            if each["operation"] == "PutItem"
        ]
        assert sorted(each["Item"]["pk"]["S"] for each in bodies) == sorted(f"key {n}" for n in range(30))
        assert server.complaints().count("PutItem") == 30
        server.change("reset")
        assert server.view("usage")["totals"]["requests"] == 0


async def test_the_keys_of_a_table_that_was_made_again_have_its_attribute(autojump_clock):
    async with running(nodes=1) as cluster:
        await cluster.ask("CreateTable", PLAIN)
        await send(cluster, "PutItem", put("a"))
        await cluster.ask("DeleteTable", {"TableName": "plain"})
        await cluster.ask(
            "CreateTable", PLAIN | {"KeySchema": schema("id"), "AttributeDefinitions": attributes("id")}
        )
        for value in "ab":
            await send(cluster, "PutItem", {"TableName": "plain", "Item": item(id=value)})
        keys = (await routes_of(cluster).perform("GET", "usage", {}))["hot_keys"]
        assert [each["key"] for each in keys] == [item(id="a"), item(id="b"), item(pk="a")]


@pytest.mark.slow
def test_with_auth_an_account_neither_scrapes_nor_clears_the_usage_of_another(tmp_path, monkeypatch):
    keys = tmp_path / "credentials"
    keys.write_text(
        "".join(
            f"[{each}]\naws_access_key_id = {each}\naws_secret_access_key = s\n" for each in (OTHER, THIRD)
        )
    )
    monkeypatch.setenv("AWS_SECRET_ACCESS_KEY", "s")
    with serving("--auth", str(keys), "--nodes", "1") as server:
        one, other = (RunningCluster(server.url, each, "us-east-1") for each in (OTHER, THIRD))
        for each in one, other:
            each.load(PLAIN)
            each.request("PutItem", put("a"))
        host, path = {"Host": server.url.removeprefix("http://")}, "/_trinamo/metrics"
        signed = sign(
            host, b"", Credentials(OTHER, "s"), "us-east-1", stamp(time.time()), method="GET", path=path
        )
        with urlopen(Request(server.url + path, headers=signed)) as answer:
            units = [
                line
                for line in answer.read().decode().splitlines()
                if line.startswith("trinamo_consumed_write")
            ]
        assert [OTHER in line for line in units] == [True]
        one.control("DELETE", "usage")
        with other.usage() as used:
            other.request("GetItem", get("a"))
        assert (one.usage().requests, other.usage().requests, used.requests) == (0, 2, 1)


def test_the_command_says_when_a_pause_lowers_the_rate_of_a_table(capsys, monkeypatch):
    def usage():
        assert run(["usage", "--endpoint", cluster.url]) == 0
        return capsys.readouterr().out

    monkeypatch.setattr("trinamo.cli.admin.usage.is_interactive", lambda as_json: True)
    with cluster_in_thread(nodes=1) as cluster:
        cluster.request("CreateTable", PLAIN)
        cluster.request("PutItem", put("a"))
        assert "idle" not in usage()
        cluster.clock.advance("2d5h30m")
        cluster.request("PutItem", put("a"))
        assert "Table plain was idle for 2d5h" in usage()
