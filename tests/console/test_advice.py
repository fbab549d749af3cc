"""The page Advice, in a real browser."""

import pytest

from console.calls import make_table

pytestmark = pytest.mark.slow

MARKUP = "<img src=x onerror=document.title=1>"


def test_the_page_starts_the_adviser_and_shows_keys_as_text(browser, server):
    browser.open(f"{server.url}/#/advice")
    browser.click("Start watching")
    browser.wait_for("0 findings in 0 requests")
    make_table(browser, "counters")
    add = {"UpdateExpression": "ADD n :n", "ExpressionAttributeValues": {":n": {"N": "1"}}}
    update = {"TableName": "counters", "Key": {"id": {"S": MARKUP}}, **add}
    browser.script('return (await import("/console/api.js")).call("UpdateItem", arguments[0])', update)
    browser.wait_for("A retry would apply this update twice")
    browser.wait_for(MARKUP)
    assert browser.script("return document.images.length") == 1  # the logo
    browser.click("Stop watching")
    browser.wait_for("Start watching")
