"""The page Advice, in a real browser."""

import boto3
import pytest

from console.calls import call, make_table, put

pytestmark = pytest.mark.slow

MARKUP = "<img src=x onerror=document.title=1>"


def test_the_page_starts_the_adviser_and_shows_keys_as_text(browser, server):
    browser.open(f"{server.url}/#/advice")
    browser.click("Start watching")
    browser.wait_for("0 findings in 0 requests")
    make_table(browser, "counters")
    add = {"UpdateExpression": "ADD n :n", "ExpressionAttributeValues": {":n": {"N": "1"}}}
    update = {"TableName": "counters", "Key": {"id": {"S": MARKUP}}, **add}
    call(browser, "UpdateItem", **update)
    browser.wait_for("A retry would apply this update twice")
    browser.wait_for("trinamo explain lost_answer")
    browser.wait_for(MARKUP)
    assert browser.script("return document.images.length") == 1  # the logo
    assert "skipped" not in browser.script("return document.body.innerText")
    large = {"TableName": "counters", "Item": {"id": {"S": "a"}, "log": {"S": "x" * 140_000}}}
    call(browser, "PutItem", **large)
    browser.wait_for("; skipped 1 request larger than 128 KB")
    browser.click("Stop watching")
    browser.wait_for("Start watching")


def test_a_race_is_drawn_as_two_timelines_and_links_to_its_requests(browser, server):
    browser.open(f"{server.url}/#/advice")
    make_table(browser, "members")
    server.change("advice")
    call(browser, "GetItem", TableName="members", Key={"id": {"S": MARKUP}})
    put(browser, "members", "unrelated")
    put(browser, "members", MARKUP)

    keys = {"aws_access_key_id": "any", "aws_secret_access_key": "any"}
    members = boto3.resource("dynamodb", "us-east-1", endpoint_url=server.url, **keys).Table("members")
    members.meta.client.meta.events.register(
        "before-sign",
        lambda request, **_: request.headers.add_header("Trinamo-Caller", "call=1&at=join.py:7"),
    )
    check = {"KeyConditionExpression": "customer = :c", "ExpressionAttributeValues": {":c": "ada"}}
    members.query(IndexName="by-customer", **check)
    members.put_item(Item={"id": "1", "customer": "ada"})

    browser.wait_for("2 findings")
    lanes = """
    return [...document.querySelectorAll(".race")].map((race) => [...race.querySelectorAll("li")].map((step) =>
      (step.offsetLeft > race.offsetWidth / 3 ? "right " : "left ") + step.querySelector("b").innerText));
    """
    assert browser.script(lanes) == [
        ["left Query", "left PutItem", "right Query", "right PutItem"],
        ["left GetItem", "right GetItem", "left PutItem", "right PutItem"],
    ]
    browser.wait_for(f"GetItem finds no item with id='{MARKUP}'")
    assert browser.script("return document.querySelector('.race code').innerText") == "join.py:7"
    assert browser.script("return document.images.length") == 1

    browser.click("Show the requests")
    browser.wait_for("2 of the last 2")
    browser.wait_for('by-customer\ncustomer = "ada"')
    browser.click("Back to Advice")
    browser.click("GetItem")
    browser.wait_until("return document.querySelector('dialog')?.innerText.includes(arguments[0])", MARKUP)
