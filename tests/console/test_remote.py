"""The console of a server with another endpoint."""

import pytest

from console.browser import Browser
from console.calls import make_table, put
from dynamodb.support.clients import connect
from dynamodb.support.server import Server, serving
from upstream.engines import as_remote


@pytest.fixture(autouse=True)
def _state(monkeypatch, tmp_path, server: Server) -> None:
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path))
    server.change("reset")


@pytest.mark.slow
def test_the_console_says_where_it_is_connected_and_resets_its_own_tables(
    browser: Browser, server: Server
) -> None:
    target = as_remote(server.url)
    with serving("--upstream", target) as front:
        browser.open(f"{front.url}/#/cluster")
        browser.wait_for(
            f"Connected to {target}, which is not this machine. Only tables that this run created"
        )
        make_table(browser, "orders")
        browser.wait_for("Throttle orders")
        browser.click("Reset…")
        browser.click("Reset")
        browser.wait_for("no table")
    assert server.view("cluster")["tables"] == []


@pytest.mark.soak
def test_differences_are_listed_with_their_file(
    browser: Browser, server: Server, monkeypatch, tmp_path
) -> None:
    monkeypatch.chdir(tmp_path)
    with serving("--compare", server.url) as front:
        browser.open(f"{front.url}/#/cluster")
        make_table(browser, "orders")
        browser.wait_for("0 differences")
        server.change("reset")
        put(browser, "orders", "a")
        browser.click("1 difference")
        browser.wait_for("ResourceNotFoundException")
        browser.wait_for("Download the requests")
        assert len(front.view("differences?file=1")["requests"]) == 2
        assert front.stop() == 0
        assert "to repeat it offline: trinamo replay" in front.complaints()
    assert (tmp_path / "trinamo-difference.json").exists()


@pytest.mark.slow
def test_reads_that_were_compared_only_in_part_are_counted(browser: Browser, server: Server) -> None:
    with serving("--compare", server.url) as front:
        browser.open(f"{front.url}/#/differences")
        make_table(browser, "orders")
        browser.wait_for("0 differences in")
        assert "Not checked" not in browser.script("return document.body.innerText")
        connect(front.url).scan(TableName="orders", Segment=0, TotalSegments=2)
        browser.wait_for("Not checked for missing items: 1 partial read.")
