"""The page Usage in a real browser."""

import pytest

from trinamo.testing.clusters.running import RunningCluster
from usage.shop import ORDERS, item, provisioned

pytestmark = pytest.mark.slow


def test_the_page_shows_capacity_partitions_and_the_hottest_keys(browser, server):
    cluster = RunningCluster(server.url, None, "us-east-1")
    cluster.request("CreateTable", provisioned(ORDERS, 5, 7))
    cluster.split("orders", item(pk="a", sk="1"))
    for number, pk in enumerate(["<b>hot</b>"] * 6 + ["a", "b"]):
        cluster.request("PutItem", {"TableName": "orders", "Item": item(pk=pk, sk=str(number), state="new")})
    cluster.faults.unprocessed(table="orders", items=1)
    cluster.request(
        "BatchGetItem", {"RequestItems": {"orders": {"Keys": [item(pk=pk, sk="1") for pk in "ab"]}}}
    )
    browser.open(f"{server.url}/#/usage")
    browser.wait_for("9 requests, 0.5 read and 16 write units in total")  # and not in the chosen period
    for text in "7 provisioned", "1 throttled", "Index by-state":
        browser.wait_for(text)
    keys = browser.script("return [...document.querySelectorAll('td.key')].map((each) => each.innerText)")
    assert keys[:2] == ["new by-state", "<b>hot</b>"]
    assert browser.script("return document.querySelectorAll('.heat svg').length") == 3
    assert browser.script("return document.querySelectorAll('.heat rect.error').length") == 1
    cluster.clock.advance("10m")
    browser.wait_until("return !document.querySelector('rect.ok')")
    browser.click("1 hour")
    browser.wait_until("return document.querySelector('rect.ok')")
