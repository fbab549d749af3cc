"""A new user follows docs/server/dev-cluster.md."""

import json
import re
import shlex
import shutil
from contextlib import closing
from pathlib import Path

import boto3
import pytest
import trio

from cli.calls import run_in_process
from dynamodb.support.server import serving, wait_until
from trinamo.client import connect

DOCS = Path(__file__).resolve().parents[2] / "docs"
SECONDS_MAX = 60


def run(line):
    ended = run_in_process(*shlex.split(line)[1:])
    assert (ended.status, ended.stderr) == (0, ""), ended
    return ended.stdout


def prices(url):
    """Return the prices that boto3, our client and the commands all see."""

    async def scan():
        async with connect(url) as db:
            return [item async for item in db.table("trades").scan()]

    session = boto3.Session()
    table = session.resource("dynamodb", session.region_name or "us-east-1").Table("trades")
    with closing(table.meta.client):
        printed = [json.loads(line) for line in run("trinamo scan trades --json").splitlines()]
        seen = table.scan()["Items"], trio.run(scan), printed
    first, *others = [{item["id"]: float(item["price"] + 0) for item in items} for items in seen]
    assert others == [first, first]
    return first


@pytest.mark.slow
def test_a_trading_service_follows_the_guide(tmp_path, monkeypatch, browser):
    """Only the port differs from the guide."""
    page = (DOCS / "server/dev-cluster.md").read_text(encoding="utf-8")
    exports, start, put, shown = re.findall(r"_follows_the_guide -->\n```\w+\n(.*?)```", page, re.DOTALL)
    monkeypatch.chdir(shutil.copytree(DOCS / "recipes/dev_cluster", tmp_path / "project"))
    as_excel = Path("trades.csv").read_text().replace(",", ";").replace("\n", "\r\n")
    Path("trades.csv").write_bytes(as_excel.encode("utf-8-sig"))
    for name in "TRINAMO_URL", "AWS_PROFILE":
        monkeypatch.delenv(name, raising=False)
    monkeypatch.setenv("AWS_CONFIG_FILE", str(tmp_path / "config"))
    for name, value in re.findall(r"(\w+)=(\S+)", exports):
        monkeypatch.setenv(name, value)

    with serving(*shlex.split(start)[2:]) as server:
        monkeypatch.setenv("AWS_ENDPOINT_URL_DYNAMODB", server.url)
        assert "the Region is eu-west-1, from AWS_REGION\n" in server.complaints()
        assert "created table trades in eu-west-1 with 1 item\n" in server.complaints()
        run(put)
        wait_until(lambda: shown in server.complaints(), "the handler has printed", SECONDS_MAX)
        assert prices(server.url) == {"t1": 281.16, "t2": 197}

        # Another terminal has no Region, and the handler is edited.
        for name in "AWS_REGION", "AWS_DEFAULT_REGION":
            monkeypatch.delenv(name)
        Path("audit.py").write_text(Path("audit.py").read_text().replace("print(", 'print("edited", '))
        run("""trinamo item put trades '{"id": "t3", "price": "27"}'""")
        run("""trinamo item put trades '{"id": "t3", "price": 27}'""")
        wait_until(lambda: "Audit | edited MODIFY" in server.complaints(), "the edit applies", SECONDS_MAX)
        assert prices(server.url) == {"t1": 281.16, "t2": 197, "t3": 27}
        (tmp_path / "config").write_text("[default]\nregion = eu-west-1\n")
        assert prices(server.url) == {"t1": 281.16, "t2": 197, "t3": 27}
        assert server.complaints().count(shown) == server.complaints().count("reaches table trades") == 1

        browser.open(f"{server.url}/#/tables/trades")
        browser.wait_for("281.16")
        browser.wait_for("t3")
        assert "eu-west-1" in browser.script("return document.getElementById('top').textContent")
        browser.click("Streams")
        browser.wait_for("price: 27 (S)")
        browser.wait_for("price: 27 (N)")

        run("trinamo reset --init")
        assert prices(server.url) == {"t1": 281.16}
        run(put)
        wait_until(
            lambda: shown.replace("| ", "| edited ") in server.complaints(), "it still runs", SECONDS_MAX
        )
