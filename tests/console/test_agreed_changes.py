"""An action changes no more than the user has agreed to."""

import json
import time

import pytest

from console.user import HOME, IDS, User
from trinamo.testing.clusters.running import RunningCluster

pytestmark = pytest.mark.slow

_MIDDLE = """
const button = [...document.querySelectorAll("main button")].find((it) => it.textContent === arguments[0]);
const box = button?.getBoundingClientRect();
return box && { x: box.x + box.width / 2, y: box.y + box.height / 2 };"""
_LEAVE = "const event = new Event('beforeunload', { cancelable: true }); dispatchEvent(event); return event.defaultPrevented"


@pytest.fixture
def user(browser, server):
    return User(browser, server)


def clicks(browser, name):
    """Return a function that clicks where a button is now. The page sees these clicks 0.7 seconds apart."""
    point, times = browser.wait_until(_MIDDLE, name), [time.time()]

    def click():
        times.append(times[-1] + 0.7)
        for kind in "mousePressed", "mouseReleased":
            event = {"type": kind, "button": "left", "clickCount": 1, "timestamp": times[-1], **point}
            browser._devtools("Input.dispatchMouseEvent", event)

    return click


def change(user, id_, **attributes):
    changed = user.expected[HOME]["orders"][id_] = user.expected[HOME]["orders"].get(id_, {}) | attributes
    changed["id"] = {"S": id_}
    user.clients[HOME].put_item(TableName="orders", Item=changed)


def remove(user, id_):
    del user.expected[HOME]["orders"][id_]
    user.clients[HOME].delete_item(TableName="orders", Key={"id": {"S": id_}})


def editor_text(browser):
    return browser.wait_until("return document.querySelector('dialog[open] textarea')?.value")


@pytest.mark.parametrize("has_fault", [True, False])
def test_two_clicks_on_one_hour_advance_the_clock_by_two_hours(browser, server, has_fault):
    server.change("reset")
    if has_fault:
        server.change("faults", verb="throttle", operation="GetItem")
    browser.open(f"{server.url}/#/cluster")
    browser.wait_for("1 active fault" if has_fault else "of 3 nodes")
    click = clicks(browser, "+1 hour")
    click()
    browser.wait_until("return document.body.innerText.split('60 minutes ahead').length === 3")
    click()
    browser.wait_for("2 hours ahead")


def test_a_button_that_slides_under_the_pointer_ignores_the_next_click(browser, server):
    server.change("reset")
    for operation in "GetItem", "PutItem":
        server.change("faults", verb="throttle", operation=operation)
    browser.open(f"{server.url}/#/cluster")
    browser.wait_for("2 active faults")
    click = clicks(browser, "End")
    click()
    browser.wait_until("return !document.querySelector('main').innerText.includes('GetItem')")
    click()
    browser.wait_for("so this click did nothing")
    assert len(server.view("faults")["faults"]) == 1
    click()
    browser.wait_for("None. Faults show")


def select_all(user, query=""):
    user.visit(query=query)
    user.browser.wait_for(" ms")
    user.browser.click("Select all loaded items")
    user.browser.click(f"Delete {len(IDS)} items")


def test_no_selected_item_is_deleted_if_one_has_changed(browser, user):
    select_all(user)
    change(user, "k07", status={"S": "paid"})
    browser.click("Delete")
    browser.wait_for("Nothing was deleted")
    assert all(words in user.dialog_text() for words in ('id "k07"', "status", "paid"))
    user.check()


def test_a_selected_item_that_changes_during_the_deletion_stays(browser, user):
    select_all(user)
    user.hold("BatchGetItem")
    browser.click("Delete")
    user.wait_until_held()
    change(user, "k07", n={"N": "1"})
    user.release()
    browser.wait_for(
        '27 items deleted from orders in us-east-1. Kept, because of a change in the meantime: id "k07"'
    )
    assert list(user.stored(HOME, "orders")) == ["k07"]


def test_a_deletion_shows_hidden_attributes_first_and_counts_only_what_it_deleted(browser, user):
    select_all(user, "&partiql=SELECT id, n, customer.nothing FROM orders")
    change(user, "k03", hidden={"S": "not on the screen"})
    remove(user, "k04")
    browser.click("Delete")
    browser.wait_for("27 selected items have attributes that the grid did not show")
    user.check()
    browser.click("Close")
    browser.click(f"Delete {len(IDS)} items")
    browser.click("Delete")
    browser.wait_for("27 items deleted from orders in us-east-1. 1 item was gone already.")
    assert user.stored(HOME, "orders") == {}


def test_the_editors_deletion_checks_the_item_as_it_deletes_and_never_turns_into_a_save(browser, user):
    user.visit()
    id_ = user.first_id()
    user.click_row(id_)
    browser.click("Delete")
    change(user, id_, n={"N": "7"})
    browser.click("Delete")
    browser.wait_for("Not deleted")
    assert not user.offers("Overwrite")
    browser.click("Delete anyway")
    user.hold("GetItem")
    browser.click("Delete")
    user.wait_until_held()
    change(user, id_, n={"N": "8"})
    user.release()
    user.check()
    browser.click("Delete anyway")
    browser.click("Delete")
    browser.wait_for("Item deleted.")
    del user.expected[HOME]["orders"][id_]
    user.check()


def test_findings_stay_when_the_adviser_stops(browser, server, user):
    browser.open(f"{server.url}/#/advice")
    browser.click("Start watching")
    browser.wait_for("0 findings")
    add = {"UpdateExpression": "ADD n :n", "ExpressionAttributeValues": {":n": {"N": "1"}}}
    user.clients[HOME].update_item(TableName="orders", Key={"id": {"S": "k00"}}, **add)
    browser.wait_for("A retry would apply this update twice")
    browser.click("Stop watching")
    browser.wait_for("Start watching")
    browser.reload()
    browser.wait_for("A retry would apply this update twice")
    browser.click("Start watching")
    assert "clears the 1 finding" in user.dialog_text()
    browser.click("Cancel")
    browser.click("Clear")
    browser.wait_for("The adviser analyzes")
    assert not server.view("advice")["watching"]


@pytest.mark.parametrize("id_", ['"new"', '{"S": "new"}'])
def test_a_typed_value_in_plain_json_is_rejected_until_dynamodb_json_is_chosen(browser, user, id_):
    user.visit()
    browser.click("New item")
    browser.write("Item", f'{{"id": {id_}, "tags": {{"SS": ["a", "b"]}}, "in": [{{"NS": [1]}}, {{"L": 3}}]}}')
    browser.click("Create")
    browser.wait_for("looks like DynamoDB JSON")
    user.check()
    browser.click("DynamoDB JSON")
    browser.click("Create")
    browser.wait_for("Item created.")
    stored = user.stored(HOME, "orders")["new"]
    assert sorted(stored["tags"]["SS"]) == ["a", "b"]
    assert stored["in"] == {"L": [{"NS": ["1"]}, {"M": {"L": {"N": "3"}}}]}


def test_a_stored_map_that_looks_like_a_typed_value_is_saved_unchanged(browser, user):
    change(user, "k01", sizes={"M": {"S": {"S": "small"}}})
    user.visit(query="&pk=k01")
    user.click_row("k01")
    browser.click("Save")
    browser.wait_for("Item saved.")
    user.check()


@pytest.mark.parametrize(
    "value", [{"NULL": True}, {"S": ""}, {"S": "é" * 1025}], ids=["null", "empty", "long"]
)
def test_a_duplicate_is_refused_if_an_item_does_not_fit_an_index(browser, user, value):
    change(user, "k27", origin=value)
    index = {"IndexName": "by-origin", "Projection": {"ProjectionType": "ALL"}}
    index["KeySchema"] = [{"AttributeName": "origin", "KeyType": "HASH"}]
    user.clients[HOME].update_table(
        TableName="orders",
        AttributeDefinitions=[{"AttributeName": "origin", "AttributeType": "S"}],
        GlobalSecondaryIndexUpdates=[{"Create": index}],
    )
    user.visit(part="details")
    browser.click("Duplicate table")
    browser.click("Create table")
    browser.wait_for('The duplicate would lack 1 item. In id "k27", origin is')
    user.check()


def test_a_duplicate_that_has_ended_early_continues_at_the_next_try(browser, server, user):
    RunningCluster(server.url, None, HOME).faults.throttle(operation="BatchWriteItem")
    user.visit(part="details")
    browser.click("Duplicate table")
    browser.click("Create table")
    browser.wait_for("ended early")
    server.remove("faults")
    browser.click("Create table")
    browser.wait_for("Table orders-copy created")
    assert user.stored(HOME, "orders-copy") == user.expected[HOME]["orders"]


def test_a_reload_warns_of_unsaved_edits(browser, user):
    user.visit()
    user.click_row(user.first_id())
    editor_text(browser)
    assert not browser.script(_LEAVE)
    browser.write("Item", '{"id": "typed"}')
    assert browser.script(_LEAVE)
    browser.click("Cancel")
    browser.wait_for("your edits were not saved")
    assert not browser.script(_LEAVE)


def test_text_that_is_typed_during_a_save_stays(browser, user):
    user.visit()
    browser.click("New item")
    browser.write("Item", '{"id": "new", "n": 1}')
    user.hold("PutItem")
    browser.click("Create")
    user.wait_until_held()
    browser.write("Item", '{"id": "new", "n": 2}')
    user.release()
    browser.wait_for("Item created.")
    assert json.loads(editor_text(browser))["n"] == 2
    browser.click("Save")
    browser.wait_for("Item saved.")
    assert user.stored(HOME, "orders")["new"]["n"] == {"N": "2"}


def test_the_history_asks_before_it_removes_an_item_and_checks_it(browser, server, user):
    recovery = {"PointInTimeRecoveryEnabled": True}
    user.clients[HOME].update_continuous_backups(
        TableName="orders", PointInTimeRecoverySpecification=recovery
    )
    server.change("clock", advance="1h")
    change(user, "late", n={"N": "1"})
    user.visit(part="history")
    browser.click("Remove")
    assert 'id "late"' in user.dialog_text()
    user.check()
    user.hold("GetItem")
    browser.click("Remove")
    user.wait_until_held()
    change(user, "late", n={"N": "2"})
    user.release()
    browser.wait_for("The item has changed again")
    user.check()
