"""The console in front of the stand-in for Alternator, whose descriptions lack many fields."""

import pytest

from console.browser import Browser
from console.calls import make_table, put
from dynamodb.support.server import serving
from upstream.alternator import alternator_in_thread


@pytest.mark.slow
def test_tables_items_settings_and_streams_are_shown(browser: Browser, monkeypatch, tmp_path) -> None:
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path))
    with alternator_in_thread() as scylla, serving("--upstream", scylla.url) as front:
        browser.open(f"{front.url}/#/cluster")
        browser.errors()  # those of earlier tests
        make_table(browser, "depots")
        make_table(
            browser, "parcels", StreamSpecification={"StreamEnabled": True, "StreamViewType": "NEW_IMAGE"}
        )
        put(browser, "parcels", "fragile-1")
        browser.open(f"{front.url}/#/tables/parcels/items")
        for text in "depots", "fragile-1", "1.0 MB · key id":
            browser.wait_for(text)
        browser.open(f"{front.url}/#/tables/parcels/details")
        browser.wait_for("by-customer")
        browser.click("Duplicate table")
        browser.wait_for("Copy its items")
        browser.click("Create table")
        browser.wait_for("fragile-1")
        browser.open(f"{front.url}/#/streams/parcels")
        browser.wait_for("1 change")
        assert [each for each in browser.errors() if "TypeError" in each] == []
        assert scylla.request("Scan", {"TableName": "parcels-copy"})["Count"] == 1
