"""The page Regions, in a real browser."""

import boto3
import pytest

from console.calls import make_table
from templates.declaring import KEYED

pytestmark = pytest.mark.slow
US, EU = "us-east-1", "eu-west-1"


def test_regions_are_cut_and_healed_with_a_click_and_lost_writes_are_shown(browser, server):
    keys = {"aws_access_key_id": "any", "aws_secret_access_key": "any", "endpoint_url": server.url}
    us, eu = (boto3.client("dynamodb", each, **keys) for each in (US, EU))
    browser.open(f"{server.url}/#/regions")
    browser.wait_for("No global tables")
    browser.wait_for(f"--endpoint-url {server.url} --region {US}")
    browser.errors()  # those of the pages of earlier tests
    us.create_table(TableName="books", **KEYED)
    us.update_table(TableName="books", ReplicaUpdates=[{"Create": {"RegionName": EU}}])

    browser.click(f"Cut off {EU}")
    browser.wait_for("partition_regions")
    mixed = {"L": [{"N": "7"}, {"S": "7"}, {"M": {"n": {"NS": ["8"]}}}, {"NULL": True}]}
    for client, title in (us, "<b>first</b>"), (eu, "second"):
        client.put_item(TableName="books", Item={"isbn": {"S": "1"}, "title": {"S": title}, "v": mixed})
    browser.wait_until(r"return /cut\s+[\d.]+ m?s/.test(document.querySelector('main').innerText)")
    browser.click(f"Reconnect {EU}")
    for text in ("1 lost write", 'title: "<b>first</b>"', 'title: "second"', 'v: [7, "7", {n: {8}}, null]'):
        browser.wait_for(text)

    browser.click(f"Take down {US}")  # the Region of the console itself
    browser.wait_for("region_outage")
    browser.click(f"Bring back {US}")
    browser.click("Add lag…")
    browser.choose("To", EU)
    browser.click("Start")
    browser.wait_for(f"table books, to {EU}, lag_ms 2000")
    browser.wait_for("delayed")
    assert browser.errors() == []


def test_the_settings_of_a_table_show_and_change_its_replicas(browser, server):
    browser.open(server.url)
    make_table(browser, "travelers")
    browser.open(f"{server.url}/#/tables/travelers/details")
    browser.click("Add replica")
    browser.write("Region", "sa-east-1")
    browser.click("Add replica")
    browser.wait_for("sa-east-1\tReplica\tACTIVE")
    browser.click("sa-east-1")
    browser.wait_for("sa-east-1\tThis table")
    browser.click("us-east-1")
    browser.click("Delete the replica in sa-east-1")
    browser.click("Delete replica")
    browser.wait_for("A replica in another Region makes this a global table")
