"""Queries in the URL, and columns that sort, in a real browser."""

from urllib.parse import urlencode

import pytest

from console.calls import call, make_table, put

pytestmark = pytest.mark.slow

CUSTOMER = "a&b=c/d?#% <b>"
# Three of them are the same JavaScript number.
TOTALS = {"a": "100", "b": "9", "c": "9.00000000000000000002", "d": "9.00000000000000000001", "e": "-20"}
IDS = """
const ids = [...document.querySelectorAll(".row")].map((row) => row.querySelectorAll(".cell")[arguments[1]].innerText);
return ids.join("") === arguments[0];
"""


def wait_for_ids(browser, ids, column=1):
    browser.wait_until(IDS, ids, column)


@pytest.fixture(scope="module", autouse=True)
def orders(browser, server):
    browser.open(server.url)
    make_table(browser, "orders")
    for id_, total in TOTALS.items():
        put(browser, "orders", id_, customer={"S": CUSTOMER}, total={"N": total})
    put(browser, "orders", "f", customer={"S": "other"})


def test_columns_sort_by_value_and_missing_values_come_last(browser, server):
    browser.open(f"{server.url}/#/tables/orders/items")
    browser.click("total")
    wait_for_ids(browser, "ebdcaf")
    browser.click("total")
    wait_for_ids(browser, "acdbef")
    browser.click("Requests")
    browser.click("Key")
    browser.click("Key")
    browser.wait_until("return document.querySelector('.row').innerText.includes(arguments[0])", 'id = "f"')


def test_a_table_that_refreshes_itself_stays_sorted(browser, server):
    names = "return [...document.querySelector('table').tBodies[0].rows].map((row) => row.cells[0].innerText).join()"
    browser.open(f"{server.url}/#/backups")
    for name in "first", "second":
        call(browser, "CreateBackup", TableName="orders", BackupName=name)
    browser.wait_for("second")
    browser.click("Name")
    assert browser.script(names) == "first,second"
    call(browser, "CreateBackup", TableName="orders", BackupName="last")
    browser.wait_until(f"{names} === arguments[0]", "first,last,second")


def test_a_query_survives_a_reload(browser, server):
    browser.open(f"{server.url}/#/tables/orders/items")
    browser.choose("Read from", "index by-customer")
    browser.write("customer", CUSTOMER)
    browser.click("Add filter")
    browser.write("attribute", "total")
    browser.choose("comparison", "<")
    browser.write("value", "50")
    browser.click("Find")
    browser.wait_for("4 items")
    browser.click("total")
    browser.write("customer", "typed, but never sent")
    browser.click("total")
    wait_for_ids(browser, "cdbe", 2)
    browser.reload()
    wait_for_ids(browser, "cdbe", 2)
    assert CUSTOMER in browser.script(
        "return [...document.querySelectorAll('input')].map((each) => each.value)"
    )


def test_a_url_runs_a_statement_only_if_it_reads(browser, server):
    def visit(**parameters):
        browser.open(f"{server.url}/#/tables/orders/items?{urlencode(parameters)}")

    visit(partiql="DELETE FROM orders WHERE id = 'a'")
    browser.wait_for("Waiting for Run")
    visit(partiql="SELECT * FROM orders WHERE id = 'a'")
    wait_for_ids(browser, "a")
    visit(filter='["total", "= :v0 OR", "N", "1", ""]')
    browser.wait_for("The query in this URL is invalid")


def test_a_statement_shows_the_items_of_all_its_pages(browser, server):
    ids = [*"0123456789", "a", *"ghijklmnopqrstuvwxyz", "b"]  # the first and third pages are empty
    query = urlencode({"partiql": f"SELECT * FROM orders WHERE id IN {ids}"})
    browser.open(f"{server.url}/#/tables/orders/items?{query}")
    wait_for_ids(browser, "ab")


def test_an_index_is_queried_by_all_its_key_attributes_and_no_cell_is_cut(browser, server):
    roles = {"shop": "HASH", "year": "HASH", "state": "RANGE", "day": "RANGE"}
    key = [{"AttributeName": name, "KeyType": role} for name, role in roles.items()]
    browser.open(server.url)
    call(
        browser,
        "CreateTable",
        TableName="sales",
        KeySchema=[{"AttributeName": "id", "KeyType": "HASH"}],
        AttributeDefinitions=[{"AttributeName": name, "AttributeType": "S"} for name in ("id", *roles)],
        GlobalSecondaryIndexes=[
            {"IndexName": "wide", "KeySchema": key, "Projection": {"ProjectionType": "ALL"}}
        ],
        BillingMode="PAY_PER_REQUEST",
    )
    for id_, values in {"a": "x1p1", "b": "x1p2", "c": "x1q2", "d": "x2p2"}.items():
        attributes = {name: {"S": value} for name, value in zip(roles, values, strict=True)}
        put(browser, "sales", id_, **attributes, buyer={"S": "WOMEN#MEMBER#01"})
    browser.open(f"{server.url}/#/tables/sales/items?index=wide&pk=x&pk2=1&sk=p&op2=>&sk2=1")
    wait_for_ids(browser, "b", column=5)
    browser.write("year", "2")
    browser.click("Find")
    wait_for_ids(browser, "d", column=5)
    browser.reload()
    wait_for_ids(browser, "d", column=5)
    cut = "return [...document.querySelectorAll('.cell, .sorter > span')].filter((each) => each.innerText && each.scrollWidth > each.clientWidth)"
    assert browser.script(cut + ".map((each) => each.innerText)") == []
