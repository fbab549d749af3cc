"""The console in front of the stand-in for Alternator, whose descriptions lack many fields."""

import pytest

from console.browser import Browser
from console.calls import make_table, put
from dynamodb.support.server import serving
from upstream.alternator import alternator_in_thread
from upstream.alternator_vectors import NEAR
from upstream.engines import key, table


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


@pytest.mark.slow
def test_items_are_saved_in_a_table_that_forbids_conditions(browser: Browser, monkeypatch, tmp_path) -> None:
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path))
    with (
        alternator_in_thread(write_isolation="forbid_rmw") as scylla,
        serving("--upstream", scylla.url) as front,
    ):
        scylla.request("CreateTable", table("parcels", VectorIndexes=[NEAR]))
        browser.open(f"{front.url}/#/tables/parcels/items")
        for city, outcome in ("Oslo", "Oslo"), ("Rome", "An item with this key already exists."):
            browser.click("New item")
            browser.write("Item", f'{{"id": "a", "to": "{city}"}}')
            browser.click("Create")
            browser.wait_for(outcome)
            browser.wait_for("1 item")
        browser.click("Close")
        browser.script("document.querySelector('.row .line').click()")
        browser.write("Item", '{"id": "a", "to": "Bern"}')
        browser.click("Save")
        browser.wait_for("Item saved.")
        browser.wait_for("This table forbids conditions")
        assert scylla.request("Scan", {"TableName": "parcels"})["Items"] == [key() | {"to": {"S": "Bern"}}]
