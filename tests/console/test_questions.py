"""Questions and long work name their target, keep it, and can be stopped."""

import pytest

from console.user import ABROAD, HOME, IDS, User, item

pytestmark = pytest.mark.slow


@pytest.fixture
def user(browser, server):
    return User(browser, server)


def test_a_question_names_its_table_region_and_count_and_cancel_has_the_focus(browser, user):
    user.visit(part="details", region=ABROAD)
    for name in "Delete all items", "Delete table":
        browser.click(name)
        assert f"Table orders in {ABROAD}." in user.dialog_text()
        assert "The table has 28 items." in user.dialog_text()
        assert browser.script("return document.activeElement.textContent") == "Cancel"
        browser.click("Cancel")
    user.visit(region=ABROAD)
    browser.click("Select")
    browser.click("Delete 1 item")
    assert f"Table orders in {ABROAD}." in user.dialog_text()
    assert f'id "{user.first_id()}"' in user.dialog_text()
    user.check()


def test_a_question_stays_with_its_sandbox_after_that_has_ended(browser, server, user):
    sandbox = server.change("sandboxes")["id"]
    user.create(user.client(HOME, sandbox), "orders")
    user.visit(part="details")
    browser.choose("Region", "sandbox")
    browser.wait_for("No items yet")
    browser.click("Indexes and settings")
    browser.click("Delete table")
    server.remove(f"sandboxes/{sandbox}")
    browser.wait_for("The sandbox has ended")
    assert f"Table orders in sandbox {sandbox}, {HOME}." in user.dialog_text()
    browser.click("Delete table")
    browser.wait_until("return document.querySelector('.notice.error')")
    user.check()


def test_the_header_follows_a_link_to_a_region_that_was_chosen_before(browser, user):
    user.visit()
    for region in ABROAD, HOME, ABROAD:
        user.switch(region)
        browser.wait_for(f"orders in {region}")
    browser.script("location.hash = arguments[0]", f"#/tables/orders/items?region={HOME}")
    browser.wait_for(f"orders in {HOME}")
    assert browser.script("return document.querySelector('#top select').value").endswith(HOME)


def test_a_slow_row_opens_no_editor_on_another_page(browser, user):
    user.visit()
    user.hold("GetItem")
    user.click_row(user.first_id())
    user.wait_until_held()
    user.switch(ABROAD)
    user.release()
    assert not browser.script("return document.querySelector('dialog')")


@pytest.mark.parametrize("ending", ["Stop", "reload"])
def test_a_deletion_shows_its_progress_and_says_where_it_ended(browser, user, ending):
    user.visit(part="details")
    user.hold("BatchWriteItem")
    for _ in range(2):
        browser.click("Delete all items")
    user.wait_until_held()
    browser.wait_for(f"Deleting the items of orders in {HOME}: 0 of 28 items")
    if ending == "Stop":
        browser.click("Stop")
        user.release()
        browser.wait_for("ended early, after 25 items. You stopped it.")
    else:
        browser.reload()
        browser.wait_for("ended early, after 0 items. The page was reloaded or left, and the last batch may")
    assert len(user.stored(HOME, "orders")) == len(IDS) - 25


@pytest.mark.parametrize("response", ["while the dialog closes", "later"])
def test_cancel_stops_a_duplicate(browser, user, response):
    user.visit(part="details")
    user.hold("BatchWriteItem")
    browser.click("Duplicate table")
    browser.click("Create table")
    user.wait_until_held()
    if response == "later":
        browser.click("Cancel")
        browser.wait_until("return !document.querySelector('dialog')")
        user.release()
    else:
        user.cancel_and_release()
    browser.wait_for(f"to the new table orders-copy in {HOME} ended early, after 25 items")
    assert len(user.stored(HOME, "orders-copy")) == 25


def test_a_double_click_removes_one_item_from_the_history(browser, server, user):
    client = user.clients[HOME]
    recovery = {"PointInTimeRecoveryEnabled": True}
    client.update_continuous_backups(TableName="orders", PointInTimeRecoverySpecification=recovery)
    server.change("clock", advance="1h")
    puts = [{"Put": {"TableName": "orders", "Item": item(HOME, "orders", id_)}} for id_ in "abc"]
    client.transact_write_items(TransactItems=puts)
    user.visit(part="history")
    browser.click("Remove")
    user.dialog_text()
    with browser.double_clicking("Remove"):
        browser.wait_for("Item removed")
        browser.wait_until("return document.querySelector('.version .row-line button:enabled')")
    user.settle()
    assert len(user.stored(HOME, "orders")) == len(IDS) + 2


def test_a_stream_is_turned_off_only_after_a_question(browser, user):
    client = user.clients[HOME]
    client.update_table(
        TableName="orders", StreamSpecification={"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"}
    )
    user.visit(part="details")
    browser.click("Turn off")
    assert "Turn off the stream?" in user.dialog_text()
    assert client.describe_table(TableName="orders")["Table"]["StreamSpecification"]["StreamEnabled"]
    browser.click("Turn off")
    browser.wait_for("Changes are not recorded.")


def test_the_question_of_a_reset_names_all_that_it_removes(browser, server, user):
    browser.open(f"{server.url}/#/cluster")
    browser.click("Reset…")
    for words in (
        "all accounts and Regions",
        f"4 tables of 1 account, in {ABROAD} and {HOME}",
        "backups, unnamed snapshots, sandboxes",
    ):
        assert words in user.dialog_text()


def test_a_link_leads_out_of_the_chosen_sandbox(browser, server, user):
    user.create(user.client(HOME, server.change("sandboxes")["id"]), "orders")
    user.visit()
    browser.choose("Region", "sandbox")
    browser.wait_for("No items yet")
    browser.script("location.hash = arguments[0]", f"#/tables/orders/items?region={HOME}")
    browser.wait_for(f"orders in {HOME}")


def test_the_url_and_the_history_keep_the_chosen_region(browser, user):
    user.visit()
    user.switch(ABROAD)
    browser.wait_for(f"orders in {ABROAD}")
    assert browser.script("return location.hash").endswith(f"region={ABROAD}")
    browser.script("history.back()")
    browser.wait_for(f"orders in {HOME}")
    browser.click("Indexes and settings")
    browser.wait_for("Delete table")
    assert browser.script("return location.hash").endswith(f"details?region={HOME}")


def test_the_ttl_of_a_global_table_names_its_replicas(browser, user):
    user.create(user.clients[HOME], "carts")
    user.clients[HOME].update_table(TableName="carts", ReplicaUpdates=[{"Create": {"RegionName": ABROAD}}])
    user.visit("carts", "details")
    browser.wait_for("Items do not expire")
    browser.script("document.querySelector('.details-page > div button').click()")
    assert "TTL" in user.dialog_text()
    assert f"also reach {ABROAD}" in user.dialog_text()


@pytest.mark.parametrize("question", ["Delete table", "Delete all items"])
def test_a_question_does_not_apply_to_a_new_table_of_the_same_name(browser, user, question):
    user.visit(part="details")
    browser.click(question)
    user.clients[HOME].delete_table(TableName="orders")
    user.create(user.clients[HOME], "orders")
    del user.expected[HOME]["orders"]
    user.restock()
    browser.click(question)
    browser.wait_for("Nothing was deleted")
    user.check()


def test_the_editor_does_not_delete_an_item_that_has_changed(browser, user):
    user.visit()
    id_ = user.first_id()
    user.click_row(id_)
    browser.click("Delete")
    changed = user.expected[HOME]["orders"][id_] = item(HOME, "orders", id_) | {"n": {"N": "7"}}
    user.clients[HOME].put_item(TableName="orders", Item=changed)
    browser.click("Delete")
    browser.wait_for("Not deleted")
    user.check()
