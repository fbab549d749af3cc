"""What a user types means what it says or is rejected, and no edit is dropped in silence."""

import pytest

from console.user import HOME, User

pytestmark = pytest.mark.slow


@pytest.fixture
def user(browser, server):
    return User(browser, server)


def editor_text(browser):
    return browser.wait_until("return document.querySelector('dialog[open] textarea')?.value")


def test_a_filter_finds_what_its_value_says_or_is_rejected(browser, user):
    for id_, value in ("yes", {"BOOL": True}), ("no", {"BOOL": False}):
        user.clients[HOME].put_item(TableName="orders", Item={"id": {"S": id_}, "is_test": value})
    user.visit()
    browser.click("Add filter")
    browser.write("value", "True")
    browser.click("Find")
    browser.wait_for("A filter has a value, but no attribute.")
    browser.write("attribute", "is_test")
    browser.choose("type of the value", "true/false")
    browser.click("Find")
    assert user.first_id() == "yes"
    browser.write("value", "1")
    browser.click("Find")
    browser.wait_for('takes true or false, not "1"')
    assert not user.offers("Select all loaded items")
    browser.choose("type of the value", "null")
    browser.click("Find")
    browser.wait_for('type is null, but its value is "1"')


def test_an_attribute_that_is_typed_twice_is_rejected(browser, user):
    user.visit()
    browser.click("New item")
    for name, text in (
        ("n", '{"id": "x", "n": 1, "m": {"n": 2}, "n": 3}'),
        ("a", '{"id": "x", "l": [{"a": 1, "\\u0061": 2}]}'),
    ):
        browser.write("Item", text)
        browser.click("Create")
        browser.wait_for("appears twice")
        assert (
            browser.script(
                "return JSON.parse(document.querySelector('[role=alert]').innerText.match(/\".*\"/))"
            )
            == name
        )
    user.check()
    browser.write("Item", '{"id": "{\\"id\\": 1}", "l": [{"id": "id"}, {"id": 2}]}')
    browser.click("Create")
    browser.wait_for("Item created.")


def test_edits_survive_escape_and_duplicate(browser, user):
    user.visit()
    id_ = user.first_id()
    user.click_row(id_)
    editor_text(browser)
    browser.escape()
    browser.wait_until("return !document.querySelector('dialog')")
    assert not user.offers("Reopen")
    user.click_row(id_)
    browser.write("Item", f'{{"id": "{id_}", "note": "typed"}}')
    browser.escape()
    browser.wait_for("your edits were not saved")
    browser.click("Reopen")
    browser.click("Duplicate")
    browser.wait_for("New item in orders")
    assert '"note": "typed"' in editor_text(browser)
    user.check()


def test_a_changed_key_says_that_the_old_item_remains(browser, user):
    user.visit()
    id_ = user.first_id()
    user.click_row(id_)
    browser.write("Item", '{"id": "renamed"}')
    browser.wait_for("The key has changed, so Save creates a new item.")
    browser.click("Save")
    browser.wait_for(f'Item created. The old item remains: id "{id_}"')
    user.expected[HOME]["orders"]["renamed"] = {"id": {"S": "renamed"}}
    user.check()


def test_a_new_index_proposes_the_type_of_its_attribute(browser, user):
    user.visit(part="details")
    browser.click("Add index")
    assert browser.script("return document.activeElement.ariaLabel") == "Index name"
    browser.write("Index name", "by-n")
    browser.write("Index: Partition key", "n")
    browser.wait_until("return document.querySelector('dialog select').value === 'N'")
    browser.click("Add index")
    browser.wait_for("The index is being built")
    types = user.clients[HOME].describe_table(TableName="orders")["Table"]["AttributeDefinitions"]
    assert {"AttributeName": "n", "AttributeType": "N"} in types


def test_plain_values_in_dynamodb_json_are_rejected_before_they_are_sent(browser, user):
    user.visit()
    browser.click("New item")
    browser.click("DynamoDB JSON")
    browser.write("Item", '{"id": "plain"}')
    browser.click("Create")
    problem = browser.wait_until("return document.querySelector('dialog .problem')?.innerText")
    assert problem.startswith("Each value has its type")
    user.check()
