"""The page tells the truth about each result."""

import pytest

from console.user import HOME, User

pytestmark = pytest.mark.slow

ADD_TEN = "UPDATE orders SET n = n + 10 WHERE id = 'k00'"


@pytest.fixture
def user(browser, server):
    return User(browser, server)


def test_a_statement_that_writes_says_that_it_succeeded(browser, user):
    user.visit()
    user.run(ADD_TEN)
    browser.wait_for("The statement succeeded")
    assert "0 items" not in browser.script("return document.querySelector('.items').innerText")


def test_a_dropped_response_writes_once_and_says_that_the_outcome_is_unknown(browser, server, user):
    user.visit()
    server.change("faults", verb="drop_reply", operation="ExecuteStatement")
    user.run(ADD_TEN)
    user.expected[HOME]["orders"]["k00"]["n"] = {"N": "10"}
    user.check()
    browser.wait_for("The change may have been made")


@pytest.mark.parametrize(
    ("statement", "reason"),
    [
        ('select "id", n /* FROM orders_copy */ from "orders"', None),
        ("-- all\nSELECT * FROM orders WHERE origin <> 'FROM orders_copy'", None),
        ("SELECT * FROM orders_copy", "these rows come from orders_copy"),
        ("SELECT n FROM orders", "the statement does not select the key"),
        ("SELECT customer['id'] FROM orders", "the statement does not select the key"),
    ],
)
def test_rows_can_be_changed_only_if_their_key_is_known(browser, user, statement, reason):
    user.visit()
    user.run(statement)
    status = browser.script("return document.querySelector('.status').innerText")
    assert "28 items" in status
    assert user.offers("Select") == (reason is None)
    assert (f"Read-only, because {reason}" in status) if reason else ("Read-only" not in status)


@pytest.mark.parametrize("ending", ["Escape", "Cancel"])
def test_a_save_that_ends_after_its_editor_says_so(browser, server, user, ending):
    user.visit()
    id_ = user.first_id()
    user.click_row(id_)
    browser.write("Item", f'{{"id": "{id_}"}}')
    user.hold("GetItem")
    browser.click("Save")
    user.wait_until_held()
    if ending == "Escape":
        server.change("faults", verb="throttle", operation="PutItem", count=1)
        browser.escape()
    else:
        browser.click("Cancel")
    browser.wait_until("return !document.querySelector('dialog')")
    user.release()
    browser.wait_for(
        "Save did not finish. " + ("ThrottlingException" if ending == "Escape" else "You stopped it.")
    )
    user.check()
    browser.click("Reopen")
    browser.click("Save")
    user.expected[HOME]["orders"][id_] = {"id": {"S": id_}}
    user.check()


def test_a_save_that_ends_while_its_editor_closes_says_so_once(browser, user):
    user.visit()
    id_ = user.first_id()
    user.click_row(id_)
    browser.write("Item", f'{{"id": "{id_}", "note": "typed"}}')
    user.hold("GetItem")
    browser.click("Save")
    user.wait_until_held()
    user.cancel_and_release()
    browser.wait_until("return !document.querySelector('dialog')")
    notices = browser.script(
        "return [...document.querySelectorAll('.notice span')].map((it) => it.innerText)"
    )
    assert notices == ["Item in orders: Save did not finish. You stopped it."]
    assert user.offers("Reopen")
    user.check()


@pytest.mark.parametrize(
    ("page", "buttons"), [("requests", ["Permissions", "Clear"]), ("advice", ["Start watching"])]
)
def test_a_change_that_fails_after_the_user_has_left_says_so(browser, server, page, buttons):
    server.change("reset")
    browser.open(f"{server.url}/#/{page}")
    browser.script("""
        const real = fetch;
        window.fetch = (url, request) =>
          /^(POST|DELETE) .*(policy|advice)/.test(`${request.method} ${url}`)
            ? new Promise((_, reject) => (window.disconnect = () => reject(new TypeError())))
            : real(url, request);""")
    for name in buttons:
        browser.click(name)
    browser.wait_until("return Boolean(window.disconnect)")
    browser.escape()
    browser.wait_until("return !document.querySelector('dialog')")
    browser.click("Backups")
    browser.wait_until("return !document.querySelector('.advice')")
    browser.script("disconnect()")
    browser.wait_for("The server is not responding")


def test_a_download_of_partial_items_says_so(browser, user):
    key = [{"AttributeName": "id", "KeyType": "HASH"}]
    indexes = [
        {"IndexName": name, "KeySchema": key, "Projection": {"ProjectionType": name}}
        for name in ("KEYS_ONLY", "ALL")
    ]
    user.create(user.clients[HOME], "app", GlobalSecondaryIndexes=indexes)
    user.clients[HOME].put_item(TableName="app", Item={"id": {"S": "a"}, "n": {"N": "1"}})
    for query, name in [
        ("&index=ALL", "app.ALL.jsonl"),
        ("&partiql=SELECT * FROM orders", "orders.jsonl"),
        ("&index=KEYS_ONLY", "app.KEYS_ONLY.partial.jsonl"),
        ("&partiql=SELECT id FROM app", "app.partial.jsonl"),
    ]:
        user.visit("app", query=query)
        browser.script("HTMLAnchorElement.prototype.click = function () { window.saved = this.download }")
        browser.click("Download")
        assert browser.script("return window.saved") == name
        assert ("may lack attributes" in browser.script("return document.body.innerText")) == (
            "partial" in name
        )


def test_binary_keys_are_told_apart_and_their_command_names_its_version(browser, user):
    user.create(user.clients[HOME], "blobs", "B")
    for key in b"\x00\xff\xfe", b"abc":
        user.clients[HOME].put_item(TableName="blobs", Item={"id": {"B": key}})
    user.visit("blobs")
    browser.wait_for("YWJj")
    user.click_row("AP/+")
    user.dialog_text()
    browser.click("Copy as code")
    browser.click("AWS CLI")
    browser.wait_for("# Binary values need version 2 of the AWS CLI.")


def test_the_settings_show_a_ttl_that_a_program_turns_on(browser, user):
    user.visit(part="details")
    browser.wait_for("Items do not expire.")
    ttl = {"Enabled": True, "AttributeName": "until"}
    user.clients[HOME].update_time_to_live(TableName="orders", TimeToLiveSpecification=ttl)
    browser.wait_for("Items expire at the time in the attribute until.")
