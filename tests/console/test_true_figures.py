"""A filter has its attribute's type, a figure says what it is, and a choice is kept or not offered."""

import json

import pytest

from console.user import ABROAD, HOME, User
from dynamodb.support.server import serving

pytestmark = pytest.mark.slow
THIRD = "sa-east-1"


@pytest.fixture
def user(browser, server):
    return User(browser, server)


def put(user, id_, **attributes):
    user.clients[HOME].put_item(TableName="orders", Item={"id": {"S": id_}, **attributes})


def add_filter(browser, attribute, comparison, value):
    browser.click("Add filter")
    browser.write("attribute", attribute)
    if comparison != "=":  # that is chosen already, so its key would move on
        browser.choose("comparison", comparison)
    browser.write("value", value)


def wait_for_only(browser, id_):
    script = (
        "return [...document.querySelectorAll('.row .cell:nth-child(2)')].map((it) => it.innerText).join()"
    )
    browser.wait_until(f"{script} === arguments[0]", id_)


@pytest.mark.parametrize("sizes", [{"NS": ["3", "4"]}, {"L": [{"N": "3"}]}], ids=["set", "list"])
def test_contains_takes_the_type_of_the_members(browser, user, sizes):
    put(user, "unknown", sizes={"NULL": True})
    put(user, "match", sizes=sizes)
    user.visit()
    add_filter(browser, "sizes", "contains", "3")
    browser.click("Find")
    wait_for_only(browser, "match")


def test_a_filter_asks_for_a_type_that_the_loaded_items_do_not_tell(browser, user):
    put(user, "match", total={"N": "9"})
    user.visit(query="&pk=k00")
    wait_for_only(browser, "k00")
    add_filter(browser, "total", "=", "9")
    browser.write("id", "")
    browser.press("id", "x\ue003")
    browser.click("Find")
    browser.wait_for("Choose the type of")
    browser.choose("type of the value", "number")
    browser.click("Find")
    wait_for_only(browser, "match")


def test_usage_says_whether_a_rate_is_a_peak_or_an_average(browser, server, user):
    client = user.clients[HOME]
    user.create(client, "bursts")
    puts = [{"PutRequest": {"Item": {"id": {"S": str(number)}}}} for number in range(24)]
    client.batch_write_item(RequestItems={"bursts": puts})
    browser.open(f"{server.url}/#/usage/bursts")
    for span, text in (
        ("5 minutes", "peak 24 per second"),
        ("1 hour", "highest 1-minute average 0.4 per second"),
        ("24 hours", "highest 24-minute average 0.02 per second"),
    ):
        browser.click(span)
        browser.wait_for(text)


def test_the_tabs_of_usage_stay_in_the_window_beside_a_long_name(browser, server, user):
    name = "orders-" + "w" * 61
    user.create(user.clients[HOME], name)
    with browser.narrowed(1280, 800):
        browser.open(f"{server.url}/#/usage/{name}")
        browser.wait_for("24 hours")
        assert (
            browser.script("return document.querySelector('main .tabs').getBoundingClientRect().right")
            <= 1280
        )


def test_the_card_of_a_region_says_what_it_cannot_reach(browser, server, user):
    cards = (
        "[...document.querySelectorAll('.card')].map((it) => [it.firstChild.innerText, it.matches('.dead')])"
    )
    user.create(user.clients[HOME], "carts")
    user.clients[HOME].update_table(TableName="carts", ReplicaUpdates=[{"Create": {"RegionName": ABROAD}}])
    browser.open(f"{server.url}/#/regions")
    browser.click(f"Cut off {ABROAD}")
    browser.wait_for("partition_regions")
    user.create(user.clients[HOME], "wishes")
    user.clients[HOME].update_table(TableName="wishes", ReplicaUpdates=[{"Create": {"RegionName": THIRD}}])
    browser.wait_until(f"return {cards}.length === 3")
    assert browser.script(f"return {cards}") == [
        [f"{ABROAD} cannot reach {HOME}", True],
        [THIRD, False],
        [f"{HOME} cannot reach {ABROAD}", False],
    ]


def test_a_probability_may_be_a_percentage(browser, server, user):
    browser.open(f"{server.url}/#/cluster")
    browser.click("Other fault…")
    for text in "2", "130%", "0,3", "%":
        browser.write("Probability", text)
        browser.click("Start")
        browser.wait_for(f'Probability must be between 0 and 1, such as 0.3 or 30%, not "{text}".')
    assert server.view("faults")["faults"] == []
    browser.write("Probability", "7%")
    browser.click("Start")
    browser.wait_for("1 active fault")
    browser.click("Other fault…")
    browser.write("Probability", ".3")
    browser.click("Start")
    browser.wait_for("2 active faults")
    assert [each["probability"] for each in server.view("faults")["faults"]] == [0.07, 0.3]


def test_the_attribute_of_ttl_is_stored_without_spaces(browser, user):
    user.visit(part="details")
    browser.wait_for("Items do not expire")
    browser.script("document.querySelector('.details-page > div button').click()")
    browser.write("Attribute", "until ")
    browser.press("Attribute")
    browser.wait_for("Items expire at")
    described = user.clients[HOME].describe_time_to_live(TableName="orders")
    assert described["TimeToLiveDescription"]["AttributeName"] == "until"


def test_a_saved_number_is_shown_as_it_is_stored_and_a_lost_response_is_no_conflict(browser, server, user):
    user.visit(query="&pk=k00")
    user.click_row("k00")
    browser.click("DynamoDB JSON")
    typed = {"id": {"S": "k00"}, "n": {"N": "1.50e3"}, "m": {"NS": ["20", "-0.10", "0e5", "3E-2"]}}
    browser.write("Item", json.dumps(typed))
    user.clients[HOME].put_item(TableName="orders", Item=typed)  # as an earlier Save did
    browser.click("Save")
    browser.wait_for("Item saved.")
    browser.wait_until("return document.querySelector('.row').innerText.includes('1500')")


def test_descending_is_offered_only_for_a_query(browser, user):
    key = [{"AttributeName": "id", "KeyType": "HASH"}, {"AttributeName": "day", "KeyType": "RANGE"}]
    types = [{"AttributeName": name, "AttributeType": "S"} for name in ("id", "day")]
    user.clients[HOME].create_table(
        TableName="days", KeySchema=key, AttributeDefinitions=types, BillingMode="PAY_PER_REQUEST"
    )
    user.visit("days", query="&descending=1")
    box = "const box = document.querySelector('.conditions .check input'); return box && [box.disabled, box.checked]"
    assert browser.wait_until(box) == [True, False]
    browser.write("id", "a")
    assert browser.script(box) == [False, True]


def test_a_change_without_the_control_token_points_to_access_keys(browser):
    with serving("--control-token", "a-made-up-token") as server:
        browser.open(f"{server.url}/#/cluster")
        browser.click("+1 hour")
        browser.wait_for("This needs the server's control token. Enter it under Access keys.")
