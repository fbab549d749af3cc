"""The header's alerts, and the pages at the width of a phone, in a real browser."""

import pytest

from console.calls import call, make_table, put
from dynamodb.support.server import serving

pytestmark = pytest.mark.slow

TABLE = "a_table_with_a_long_name_" * 3
HEADER = "return document.getElementById('top').innerText"
# Grids, tables, code, the list of tables and text with an ellipsis may be wider than their own box.
OVERFLOWING = """
const scrolls = ".grid, table, pre, .list, svg, summary, button, select";
return [...document.querySelectorAll("body *")]
  .filter((each) => each.checkVisibility() && !each.parentElement.closest(scrolls))
  .filter((each) => each.getBoundingClientRect().right > innerWidth + 0.5
    || (each.matches("p, dd, h2, h3") && each.scrollWidth > each.clientWidth + 1))
  .map((each) => `${each.tagName}.${each.className}`);
"""
PAGES = {
    f"tables/{TABLE}/items?filter=[%22total%22,%22between%22,%22N%22,%221%22,%229%22]": "1 item",
    f"tables/{TABLE}/history": "Kept for",
    f"tables/{TABLE}/details": "eu-west-1",
    "requests": "PutItem",
    f"usage/{TABLE}": "Hottest keys",
    "advice": "no condition protects it",
    f"streams/{TABLE}": "created",
    "backups": "nightly",
    "regions": "Lost writes",
    "cluster": "Partitions of",
}


def test_the_header_shows_faults_outages_and_the_clock_on_every_page(browser, server):
    browser.open(f"{server.url}/#/backups")
    browser.wait_for("3 of 3")
    assert "fault" not in browser.script(HEADER)
    server.change("faults", verb="throttle", table="orders")
    server.change("faults", verb="region_outage", region="ap-south-1")
    server.change("clock", advance="3d")
    for text in "1 active fault\nthrottle on orders", "ap-south-1 is down", "Clock is 3 days ahead":
        browser.wait_until(f"{HEADER}.includes(arguments[0])", text)
    server.change("reset")
    browser.wait_until("return !document.querySelector('.alert')")


def test_no_page_is_wider_than_a_phone(browser, server):
    browser.open(server.url)
    server.change("advice")
    make_table(browser, TABLE)
    recovery = {"PointInTimeRecoveryEnabled": True}
    call(browser, "UpdateContinuousBackups", TableName=TABLE, PointInTimeRecoverySpecification=recovery)
    call(browser, "UpdateTable", TableName=TABLE, ReplicaUpdates=[{"Create": {"RegionName": "eu-west-1"}}])
    call(browser, "GetItem", TableName=TABLE, Key={"id": {"S": "k" * 200}})
    put(browser, TABLE, "k" * 200, total={"N": "5"})
    call(browser, "CreateBackup", TableName=TABLE, BackupName="nightly")
    server.change("faults", verb="delay", table=TABLE, ms=1)
    with browser.narrowed(420, 800):
        for page, text in PAGES.items():
            browser.script("location.hash = arguments[0]", f"#/{page}")
            browser.wait_for(text)
            assert browser.script(OVERFLOWING) == [], page
        browser.click("Tables")
        for dialog in "New item", "New table", "Copy as code":
            browser.click(dialog)
            assert browser.script(OVERFLOWING) == [], dialog
            browser.click("Close")


def test_no_cell_is_cut_while_another_column_has_room(browser):
    cut = """return [...document.querySelectorAll(".cell, .sorter > span")]
      .filter((each) => each.scrollWidth > each.clientWidth).map((each) => each.textContent)"""
    table, key = "trades_counted_daily", "user-37, 2027-01-01T09:27:44.466+00:00 UTC"
    with serving() as server, browser.narrowed(1280, 720):  # the shared server has logged very long names
        browser.open(server.url)
        make_table(browser, table, StreamSpecification={"StreamEnabled": True, "StreamViewType": "NEW_IMAGE"})
        write = {"Put": {"TableName": table, "Item": {"id": {"S": key}}}}
        call(browser, "TransactWriteItems", TransactItems=[write])
        found = []
        for page, text in ("requests", "TransactWriteItems"), (f"streams/{table}", "created"):
            browser.script("location.hash = arguments[0]", f"#/{page}")
            browser.wait_for(text)
            found += browser.script(cut)
    assert found == []
