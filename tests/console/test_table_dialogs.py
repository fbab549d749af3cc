"""The dialogs that create a table, duplicate one and add an index change nothing in silence."""

import pytest

from console.calls import call, make_table, put
from dynamodb.support.backing_up import defined, keys, units

pytestmark = pytest.mark.slow


@pytest.fixture(autouse=True)
def _empty(browser, server):
    server.change("reset")
    browser.open(f"{server.url}/#/cluster")


def open_dialog(browser, server, button):
    browser.open(f"{server.url}/#/tables/loans/details")
    browser.click(button)


def described(browser, name):
    return call(browser, "DescribeTable", TableName=name)["Table"]


def test_an_index_cannot_give_a_key_of_a_new_table_another_type(browser, server):
    browser.open(server.url)
    browser.click("New table")
    browser.write("Table name", "loans")
    browser.write("Partition key", "card")
    browser.choose("Partition key, type", "number")
    browser.click("Add index")
    browser.write("Index name", "by-card")
    browser.write("Index: Partition key", "card")
    browser.click("Create table")
    browser.wait_for("card must have the same type in all keys.")
    browser.choose("Index: Partition key, type", "number")
    browser.click("Create table")
    browser.wait_for("Table loans created in us-east-1.")
    assert described(browser, "loans")["AttributeDefinitions"][0]["AttributeType"] == "N"


def test_a_duplicate_that_would_lack_items_is_not_created(browser, server):
    make_table(browser, "loans")
    for id_, shelf in zip("abc", ({"S": "1"}, {"S": "1"}, {"N": "2"}), strict=True):
        put(browser, "loans", id_, shelf=shelf, code={"S": id_})
    open_dialog(browser, server, "Duplicate table")
    browser.write("Partition key", "shelf")
    browser.click("Create table")
    browser.wait_for("The duplicate would lack 2 items.")
    assert call(browser, "ListTables")["TableNames"] == ["loans"]
    browser.write("Partition key", "code")
    browser.click("Create table")
    browser.wait_for("Table loans-copy created in us-east-1.")
    assert call(browser, "Scan", TableName="loans-copy")["Count"] == 3


def test_a_duplicate_keeps_index_keys_projected_names_and_the_stream_view(browser, server):
    index = {
        "IndexName": "wide",
        "KeySchema": [*keys("town"), *keys("branch", "due")],
        "Projection": {"ProjectionType": "INCLUDE", "NonKeyAttributes": ["last, first"]},
    }
    stream = {"StreamEnabled": True, "StreamViewType": "OLD_IMAGE"}
    table = {"KeySchema": keys("id"), "AttributeDefinitions": defined("id", "town", "branch", "due")}
    table |= {"GlobalSecondaryIndexes": [index], "StreamSpecification": stream}
    call(browser, "CreateTable", TableName="loans", BillingMode="PAY_PER_REQUEST", **table)
    open_dialog(browser, server, "Duplicate table")
    browser.wait_for("It gets no other settings")
    browser.click("Create table")
    browser.wait_for("Table loans-copy created in us-east-1.")
    copy = described(browser, "loans-copy")
    assert {name: copy["GlobalSecondaryIndexes"][0][name] for name in index} == index
    assert copy["StreamSpecification"] == stream


def test_a_new_index_gets_the_capacity_and_key_types_of_a_provisioned_table(browser, server):
    table = {"KeySchema": keys("id"), "AttributeDefinitions": defined("id")}
    call(browser, "CreateTable", TableName="loans", ProvisionedThroughput=units(4, 6), **table)
    open_dialog(browser, server, "Add index")
    browser.write("Index name", "by-due")
    browser.choose("Index: Partition key, type", "number")
    for name, outcome in ("id", "id must have the same type"), ("due", "the same capacity as its table"):
        browser.write("Index: Partition key", name)
        browser.press("Index: Partition key")
        browser.wait_for(outcome)
    [index] = described(browser, "loans")["GlobalSecondaryIndexes"]
    assert units(4, 6).items() <= index["ProvisionedThroughput"].items()
