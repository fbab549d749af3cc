"""Pages show what has happened: rows follow their items, differences can be seen, and errors are in view."""

import re

import pytest

from console.live import RECOVERY, STREAM, client, rows
from console.user import ABROAD, HOME, IDS, User
from dynamodb.support.server import serving
from trinamo.testing.clusters.running import RunningCluster

pytestmark = pytest.mark.slow

_TEXTS = "return [...document.querySelectorAll(arguments[0])].map((each) => each.innerText.split(/\\s+/).join(' '))"
_HAS_CELL = (
    "return [...document.querySelectorAll('.row .cell')].some((cell) => cell.innerText === arguments[0])"
)
_IS_IN_VIEW = """
const box = document.querySelector(arguments[0]).getBoundingClientRect();
return document.elementFromPoint(box.x + 5, box.bottom - 2)?.matches(arguments[0]) ?? false;"""
_TOP = "return document.querySelector('.cluster .bar').offsetTop"


@pytest.fixture
def user(browser, server):
    return User(browser, server)


def wait_for_count(browser, number):
    script = "return document.querySelector('.grid').ariaRowCount === String(arguments[0])"
    browser.wait_until(script, number)


def test_the_filter_throttling_finds_a_batch_with_unprocessed_items(browser, server, user):
    RunningCluster(server.url, None, HOME).faults.throttle(table="orders", probability=0.5, seed=1)
    puts = [{"PutRequest": {"Item": {"id": {"S": id_}}}} for id_ in IDS[:20]]
    left = client(server).batch_write_item(RequestItems={"orders": puts})["UnprocessedItems"]["orders"]
    browser.open(f"{server.url}/#/requests?filter=throttling")
    browser.wait_for("of the last")
    assert [row[-1] for row in rows(browser)] == [f"OK · {len(left)} unprocessed items"]


def test_the_history_shows_changes_of_a_type_and_deep_in_a_map(browser, server, user):
    db = user.clients[HOME]
    db.update_continuous_backups(TableName="orders", **RECOVERY)
    members = {name: {"S": "a long text that stays as it is"} for name in "abc"}
    for n, last in ({"N": "5"}, "old"), ({"S": "5"}, "new"):
        server.change("clock", advance="1h")
        address = {"M": members | {"d": {"L": [{"S": last}]}}}
        db.put_item(TableName="orders", Item={"id": {"S": "one"}, "n": n, "address": address})
    user.visit(part="history")
    browser.wait_for("changed since\nRestore")
    assert sorted(browser.script(_TEXTS, ".differs")) == ["address.d[0] old → new", "n 5 (N) → 5 (S)"]


def test_a_narrow_history_says_that_an_item_was_deleted(browser, server, user):
    user.clients[HOME].update_continuous_backups(TableName="orders", **RECOVERY)
    server.change("clock", advance="1h")
    user.clients[HOME].delete_item(TableName="orders", Key={"id": {"S": "k01"}})
    user.visit(part="history")
    with browser.narrowed(800, 600):
        browser.wait_until("return document.querySelector('.version .tag')")
        assert "deleted since" in browser.script(_TEXTS, ".version")[0]


def test_a_deleted_row_does_not_count_as_scanned(browser, user):
    user.visit()
    user.click_row(user.first_id())
    browser.wait_for("Item in orders")
    browser.click("Delete")
    browser.click("Delete")
    browser.wait_for(f"{len(IDS) - 1} items\n")
    assert "scanned" not in browser.script("return document.body.innerText")


def test_the_error_of_a_long_dialog_is_in_view(browser, user):
    key = [{"AttributeName": "origin", "KeyType": "HASH"}]
    indexes = [
        {"IndexName": name, "KeySchema": key, "Projection": {"ProjectionType": "ALL"}}
        for name in ("first", "second")
    ]
    types = [{"AttributeName": name, "AttributeType": "S"} for name in ("id", "origin")]
    User.create(user.clients[HOME], "indexed", AttributeDefinitions=types, GlobalSecondaryIndexes=indexes)
    user.visit("indexed", part="details")
    with browser.narrowed(800, 600):
        browser.click("Duplicate table")
        browser.write("Table name", "orders")
        browser.press("Table name")
        browser.wait_for("ResourceInUseException")
        assert browser.script(_IS_IN_VIEW, "dialog [role=alert]")


@pytest.mark.parametrize(
    "query",
    ['&filter=["n","=","N","0",""]', "&partiql=SELECT * FROM orders WHERE n = 0"],
    ids=["filter", "statement"],
)
def test_the_row_of_an_edited_item_leaves_results_that_it_no_longer_matches(browser, user, query):
    user.visit(query=query)
    id_ = user.first_id()
    user.click_row(id_)
    browser.write("Item", f'{{"id": "{id_}", "n": 1}}')
    browser.click("Save")
    browser.wait_for("Item saved.")
    user.settle()
    assert not browser.script(_HAS_CELL, id_)
    wait_for_count(browser, len(IDS) - 1)


def test_an_edit_keeps_the_pages_and_the_selection_of_a_filter(browser, server, user):
    RunningCluster(server.url, None, HOME).faults.short_pages(items=5)
    user.visit(query='&filter=["n","=","N","0",""]')
    browser.wait_for("28 items\n")
    browser.click("Select all loaded items")
    id_ = user.first_id()
    user.click_row(id_)
    browser.write("Item", f'{{"id": "{id_}", "n": 1}}')
    browser.click("Save")
    wait_for_count(browser, len(IDS) - 1)
    assert user.offers("Delete 27 items")


@pytest.mark.parametrize("is_open", [True, False], ids=["conflict", "before opening"])
def test_a_row_follows_a_change_that_the_editor_has_met(browser, user, is_open):
    user.visit(query="&pk=k01")
    browser.wait_until(_HAS_CELL, "k01")
    if is_open:
        user.click_row("k01")
        user.dialog_text()
    user.clients[HOME].put_item(TableName="orders", Item={"id": {"S": "k01"}, "n": {"N": "77"}})
    if is_open:
        browser.click("Save")
        browser.wait_for("Not saved")
    else:
        user.click_row("k01")
        user.dialog_text()
    browser.click("Cancel")
    user.settle()
    assert browser.script(_HAS_CELL, "77")


def test_a_write_leaves_the_grid_of_a_namesake_in_another_region_alone(browser, user):
    user.visit(part="details")
    user.hold("BatchWriteItem")
    browser.click("Delete all items")
    browser.click("Delete all items")
    user.wait_until_held()
    browser.script("location.hash = arguments[0]", f"#/tables/orders/items?region={ABROAD}")
    browser.wait_for(f"orders in {ABROAD}")
    user.release()
    browser.wait_for("All items deleted")
    # The page has polled again when it shows a new table.
    for name in "later", "even-later":
        User.create(user.clients[ABROAD], name)
        browser.wait_for(name)
    scans = user.server.view(f"usage?region={ABROAD}&table=orders")["tables"][0]["operations"]["Scan"]
    assert scans["requests"] == 1


def test_select_all_follows_the_rows(browser, user):
    state = "const box = document.querySelector('.grid-head input'); return [box.checked, box.indeterminate]"
    user.visit()
    browser.click("Select all loaded items")
    browser.click("Select")
    assert browser.script(state) == [False, True]
    browser.click("Select")
    assert browser.script(state) == [True, False]


def test_a_partiql_draft_outlasts_a_visit_to_another_tab(browser, user):
    user.visit()
    user.type_statement("DELETE FROM orders WHERE id = 'k01'")
    browser.click("History")
    browser.wait_for("Point-in-time recovery is off")
    browser.click("Items")
    browser.click("PartiQL")
    assert browser.script("return document.querySelector('textarea').value").startswith("DELETE")
    user.check()


def test_a_finding_names_its_region_and_a_stream_record_its_date(browser, server, user):
    server.change("advice")
    db = user.clients[ABROAD]
    db.update_table(TableName="orders", StreamSpecification=STREAM)
    add = {"UpdateExpression": "ADD n :n", "ExpressionAttributeValues": {":n": {"N": "1"}}}
    db.update_item(TableName="orders", Key={"id": {"S": "k00"}}, **add)
    browser.open(f"{server.url}/#/advice")
    browser.wait_for("A retry would apply this update twice")
    assert browser.script(_TEXTS, ".finding dd")[0] == f"orders in {ABROAD}"
    browser.open(f"{server.url}/#/streams/orders?region={ABROAD}")
    browser.wait_for("1 change")
    assert re.fullmatch(r"\d{4}-\d\d-\d\d \d\d:\d\d:\d\d", rows(browser)[0][0])


def test_one_name_for_both_keys_is_named_as_the_error(browser, user):
    user.visit()
    browser.click("New table")
    for label, text in ("Table name", "pairs"), ("Partition key", "id"), ("Sort key", "id"):
        browser.write(label, text)
    browser.click("Create table")
    problem = browser.wait_until("return document.querySelector('dialog [role=alert]').textContent")
    assert problem == "The key of the table has id twice. Each of its attributes needs another name."


def test_a_canceled_duplicate_offers_to_delete_its_table(browser, user):
    user.visit(part="details")
    browser.click("Duplicate table")
    user.hold("BatchWriteItem")
    browser.click("Create table")
    user.wait_until_held()
    user.cancel_and_release()
    browser.wait_for("ended early")
    assert user.offers("Delete it")
    browser.click("Delete it")
    browser.click("Delete table")
    browser.wait_for("Table orders-copy deleted")
    user.check()


def test_a_long_name_stays_in_the_ring_and_a_lost_majority_moves_no_button(browser):
    name = "W" * 64
    with serving() as server, browser.narrowed(800, 800):
        User.create(client(server), name)
        browser.open(f"{server.url}/#/cluster")
        browser.wait_for("Partitions of")
        assert (
            browser.script("return document.querySelector('.ring-title').getBoundingClientRect().width") < 200
        )
        top = browser.script(_TOP)
        for node in "n2", "n3":
            server.change("faults", verb="crash", node=node)
        browser.wait_for("A partition elects a leader only")
        assert browser.script(_TOP) == top
