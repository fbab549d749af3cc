"""The console deletes and overwrites only items that it has shown, and stores the numbers that were typed."""

import pytest

from console.user import HOME, IDS, User

pytestmark = pytest.mark.slow

DIGITS = "12345678901234567890123456789012345678"
PAID = {"paidAt": {"S": "today"}}
_ENDED = "return /Nothing was deleted|deleted from/.test(document.body.innerText)"


@pytest.fixture
def user(browser, server):
    return User(browser, server)


def add(user, id_, attributes):
    item = user.expected[HOME]["orders"][id_] = user.expected[HOME]["orders"][id_] | attributes
    user.clients[HOME].put_item(TableName="orders", Item=item)


def add_index(user):
    index = {"IndexName": "by-origin", "KeySchema": [{"AttributeName": "origin", "KeyType": "HASH"}]}
    index["Projection"] = {"ProjectionType": "INCLUDE", "NonKeyAttributes": ["paidAt", "n", "customer"]}
    user.clients[HOME].update_table(
        TableName="orders",
        AttributeDefinitions=[{"AttributeName": "origin", "AttributeType": "S"}],
        GlobalSecondaryIndexUpdates=[{"Create": index}],
    )


def select_all(user, query=""):
    user.visit(query=query)
    user.browser.wait_for(f"{len(IDS)} items\n")
    user.browser.click("Select all loaded items")


def delete_selected(browser):
    browser.click(f"Delete {len(IDS)} items")
    browser.click("Delete")


@pytest.mark.parametrize(
    "query", ["&index=by-origin", '&partiql=SELECT * FROM orders."by-origin"'], ids=["form", "statement"]
)
def test_a_row_of_an_index_is_not_deleted_if_its_item_has_gained_a_projected_attribute(browser, user, query):
    add_index(user)
    select_all(user, query)
    add(user, "k07", PAID)
    delete_selected(browser)
    browser.wait_until(_ENDED)
    user.check()
    assert all(words in user.dialog_text() for words in ("1 selected item has changed", "paidAt", "today"))


def test_rows_of_an_index_that_show_their_whole_items_are_deleted_at_once(browser, user):
    add_index(user)
    select_all(user, "&index=by-origin")
    delete_selected(browser)
    browser.wait_for("28 items deleted")


def test_partial_rows_are_deleted_only_after_the_grid_has_shown_their_whole_items(browser, user):
    select_all(user, "&partiql=SELECT id FROM orders")
    add(user, "k07", PAID)
    delete_selected(browser)
    browser.wait_until(_ENDED)
    user.check()
    browser.click("Close")
    browser.wait_until("return document.querySelector('.grid-head').innerText.includes('paidAt')")
    add(user, "k09", {"n": {"N": "4"}})
    delete_selected(browser)
    browser.wait_for("Nothing was deleted")
    user.check()
    assert 'id "k09"' in user.dialog_text()
    browser.click("Close")
    delete_selected(browser)
    browser.wait_for("28 items deleted")


def test_an_item_that_gains_an_attribute_during_a_long_deletion_is_never_deleted(browser, server, user):
    select_all(user)
    user.hold("DeleteItem")
    delete_selected(browser)
    user.wait_until_held()
    last = user.clients[HOME].scan(TableName="orders")["Items"][-1]["id"]["S"]
    add(user, last, PAID)
    user.release()
    browser.wait_for("deleted from")
    assert user.stored(HOME, "orders") == {last: user.expected[HOME]["orders"][last]}
    browser.wait_for(f'Kept, because of a change in the meantime: id "{last}"')
    [used] = server.view("usage?region=us-east-1&table=orders")["tables"]
    assert used["operations"]["DeleteItem"]["requests"] == len(IDS) - 1


@pytest.mark.parametrize("clicks", [["Save"], ["Delete", "Delete"]], ids=["save", "delete"])
def test_an_item_that_gains_an_attribute_between_its_check_and_its_write_is_put_back(browser, user, clicks):
    user.visit(query="&pk=k01")
    user.click_row("k01")
    browser.write("Item", '{"id": "k01"}')
    user.hold("GetItem")
    for name in clicks:
        browser.click(name)
    user.wait_until_held()
    add(user, "k01", PAID)
    user.release()
    user.check()
    browser.wait_for("this item was changed in the meantime")


def edit(user, id_):
    user.visit(query=f"&pk={id_}")
    user.click_row(id_)
    user.browser.wait_for("Item in orders")


def test_a_conflict_contains_the_last_of_many_changes_to_a_list(browser, user):
    add(user, "k01", {"log": {"L": [{"N": str(n)} for n in range(30)]}})
    edit(user, "k01")
    add(user, "k01", {"log": {"L": [*({"N": str(n)} for n in range(1, 30)), {"S": "refunded"}]}})
    browser.click("Save")
    browser.wait_for("Overwrite")
    assert "refunded" in browser.script("return document.querySelector('.conflict').textContent")


def test_a_second_conflict_shows_all_changes_since_the_item_was_opened(browser, user):
    edit(user, "k01")
    add(user, "k01", {"n": {"N": "100"}} | PAID)
    browser.click("Save")
    browser.wait_for("Overwrite")
    add(user, "k01", {"n": {"N": "200"}})
    browser.click("Overwrite")
    browser.wait_for("200")
    changes = browser.script(
        "return [...document.querySelectorAll('.conflict tr')].map((row) => row.innerText)"
    )
    assert sorted(each.split() for each in changes[1:]) == [["n", "0", "200"], ["paidAt", "(none)", "today"]]
    user.check()


def test_an_item_that_was_deleted_during_an_edit_can_be_created_again(browser, user):
    edit(user, "k01")
    user.clients[HOME].delete_item(TableName="orders", Key={"id": {"S": "k01"}})
    browser.click("Save")
    browser.wait_for("Not saved")
    assert "click Duplicate" in user.dialog_text()
    browser.click("Duplicate")
    browser.click("Create")
    browser.wait_for("Item created.")
    user.check()


@pytest.mark.parametrize("value", [f'{{"N": {DIGITS}}}', f'{{"L": [{{"N": 0.{DIGITS}}}]}}'], ids=["N", "L"])
def test_no_change_of_notation_rounds_a_number(browser, user, value):
    user.visit()
    browser.click("New item")
    browser.click("DynamoDB JSON")
    browser.write("Item", f'{{"id": {{"S": "new 1"}},\n"n": {value}}}')
    browser.click("DynamoDB JSON")
    assert DIGITS in browser.script("return document.querySelector('dialog textarea').value")
    browser.wait_for("needs quotes")
    assert "in line 2" in browser.script("return document.body.innerText")
    browser.write("Item", f'{{"id": {{"S": "new 1"}}, "n": {{"N": "{DIGITS}"}}}}')
    for _ in range(3):
        browser.click("DynamoDB JSON")
    browser.click("Create")
    browser.wait_for("Item created.")
    assert user.stored(HOME, "orders")["new 1"]["n"] == {"N": DIGITS}
