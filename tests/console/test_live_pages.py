"""A page that stays open shows what a reload would, whatever happens to the server meanwhile."""

import json
import re
import urllib.parse
from pathlib import Path

import pytest
from botocore.exceptions import ClientError

from console.live import RECOVERY, STREAM, client, create, facts, hide, rows
from console.user import ABROAD, HOME, User
from dynamodb.support.server import serving

pytestmark = pytest.mark.slow

ASSETS = Path(__file__).resolve().parents[2] / "tools/trinamo/console/assets"
KEY = {"KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}]}
TYPES = [{"AttributeName": "id", "AttributeType": "S"}]
INDEX = {"IndexName": "by-id", **KEY, "Projection": {"ProjectionType": "ALL"}}
KEYS = "return [...document.querySelectorAll('.row .cell:nth-child(3)')].map((cell) => cell.innerText).join()"
# Counts the requests of each operation that have ended.
COUNT = """
const real = fetch;
window.ended = {};
window.fetch = (url, request) => real(url, request).finally(() => {
  const name = request.headers["x-amz-target"]?.split(".")[1] ?? url.match(/\\w+(?=\\?after=\\d{1,9}$)/)?.[0];
  ended[name] = (ended[name] ?? 0) + 1;
});
"""


def put(db, *ids, table="ledger", **texts):
    for id_ in ids:
        db.put_item(TableName=table, Item={name: {"S": text} for name, text in {"id": id_, **texts}.items()})


def put_many(db, count):
    for start in range(0, count, 25):
        puts = [{"PutRequest": {"Item": {"id": {"S": f"m{start + n}"}}}} for n in range(25)]
        db.batch_write_item(RequestItems={"ledger": puts})


def wait_for_keys(browser, keys):
    browser.wait_until(f"{KEYS} === arguments[0]", keys)


def wait_for_polls(browser, name):
    """Wait until the page has handled a response that it asked for after this call."""
    browser.script(f"if (!window.ended) {{ {COUNT} }} ended = {{}}")
    browser.wait_until("return ended[arguments[0]] >= 2", name)


def wait_until_gone(browser, text):
    browser.wait_until("return !document.body.innerText.includes(arguments[0])", text)


def open_row(browser, text):
    row = "[...document.querySelectorAll('.row .line')].find((line) => line.innerText.includes(arguments[0]))"
    browser.wait_until(f"return {row}", text)
    browser.script(f"{row}.click()", text)
    return browser.wait_until("return document.querySelector('dialog[open]')?.innerText")


@pytest.fixture
def db(browser, server):
    browser.open("about:blank")
    server.change("reset")
    made = client(server)
    create(made)
    return made


# -- Streams


def test_a_failed_poll_loses_no_records(browser, server, db):
    put_many(db, 25)
    for _ in range(3):
        server.change("split", table="ledger")
    browser.open(f"{server.url}/#/streams/ledger")
    browser.wait_for("25 changes")
    hide(browser, True)  # so that one poll finds records in all shards, and fails in one
    put(db, *(f"n{number}" for number in range(40)))
    server.change("faults", verb="throttle", operation="GetRecords", count=1)
    browser.script("""
        const head = document.querySelector(".table-head");
        new MutationObserver(() => (window.said ||= head.querySelector(".problem")?.innerText)).observe(head, { childList: true });
    """)
    hide(browser, False)
    assert "Rate exceeded" in browser.wait_until("return window.said")
    browser.wait_for("65 changes")


def test_records_keep_their_number_and_order_when_the_clock_changes(browser, server, db):
    put(db, "a")
    browser.open(f"{server.url}/#/streams/ledger")
    wait_for_keys(browser, "a")
    server.change("clock", advance="1h")
    put(db, "b")
    wait_for_keys(browser, "b,a")
    server.remove("clock")
    put(db, "c")
    wait_for_keys(browser, "c,b,a")
    browser.reload()
    wait_for_keys(browser, "c,b,a")
    server.change("clock", advance="2d")
    browser.wait_for("No changes yet")


def test_the_records_of_several_shards_are_in_order_after_the_clock_was_set_back(browser, server, db):
    put_many(db, 25)
    for _ in range(3):
        server.change("split", table="ledger")
    server.change("clock", advance="1h")
    put(db, *"abcdef")
    server.remove("clock")
    put(db, "z")
    browser.open(f"{server.url}/#/streams/ledger")
    browser.wait_for("32 changes")
    assert rows(browser)[0][2] == "z"


def test_streams_follows_a_table_that_is_created_again_turned_off_and_removed(browser, server, db):
    put(db, "old")
    browser.open(f"{server.url}/#/streams/ledger")
    wait_for_keys(browser, "old")
    db.delete_table(TableName="ledger")
    create(db)
    put(db, "new")
    wait_for_keys(browser, "new")
    db.update_table(TableName="ledger", StreamSpecification={"StreamEnabled": False})
    browser.wait_for("ledger has no stream")
    assert facts(browser)["tables"] == ["ledger"]
    server.change("reset")
    browser.wait_for("There is no table ledger")
    assert facts(browser)["tables"] == []


def test_streams_counts_all_records_and_shows_where_values_differ(browser, server, db):
    put_many(db, 1500)
    for end in "left", "right":
        put(db, "long", path=f"{'/folder' * 9}/{end}")
    browser.open(f"{server.url}/#/streams/ledger")
    browser.wait_for("the last 1,000 of 1,502 changes")
    before, after = rows(browser)[0][3:]
    assert (before[-5:], after[-6:]) == ("/left", "/right")


# -- a reset that keeps the table


@pytest.fixture(scope="module")
def seeded(tmp_path_factory):
    table = {"TableName": "ledger", **KEY, "AttributeDefinitions": TYPES, "BillingMode": "PAY_PER_REQUEST"}
    path = tmp_path_factory.mktemp("seeded") / "ledger.json"
    path.write_text(json.dumps(table | {"StreamSpecification": STREAM}))
    with serving("--init", str(path)) as running:
        yield running


@pytest.mark.soak_cases("tables/ledger/items")
@pytest.mark.parametrize("page", ["streams/ledger", "tables/ledger/items", "tables/ledger/history"])
def test_a_page_follows_a_reset_that_keeps_its_table(browser, seeded, page):
    box = seeded.change("sandboxes")["id"]
    db = client(seeded, key=box)
    db.update_continuous_backups(TableName="ledger", **RECOVERY)
    put(db, "a", note="seeded")
    seeded.change(f"sandboxes/{box}/checkpoint")
    seeded.change("clock", advance="5s")
    put(db, "a", note="tested")
    browser.open(f"{seeded.url}/#/{page}?region={HOME}&account={box}")
    browser.wait_for("tested")
    table_id = db.describe_table(TableName="ledger")["Table"]["TableId"]
    seeded.change(f"sandboxes/{box}/reset")
    assert db.describe_table(TableName="ledger")["Table"]["TableId"] == table_id
    wait_until_gone(browser, "tested")
    browser.wait_for("seeded")


# -- Requests


def test_requests_that_end_during_a_pause_appear_after_it(browser, server, db):
    browser.open(f"{server.url}/#/requests")
    browser.write("Filter", "paused-")
    browser.click("Pause")
    put(db, *(f"paused-{number}" for number in range(5)))
    wait_for_polls(browser, "requests")
    browser.click("Only errors")
    browser.click("Only errors")
    assert rows(browser) == []
    browser.click("Pause")
    browser.wait_for("5 of the last")


def test_a_row_from_before_a_restart_never_opens_another_request(browser):
    with serving("--nodes", "1") as first:
        browser.open(f"{first.url}/#/requests")
        wait_for_polls(browser, "requests")
        User.create(client(first), "before")
        browser.wait_for("1 of the last 1")
        browser.click("Pause")
    port = str(urllib.parse.urlsplit(first.url).port)
    with serving("--nodes", "1", subcommand=("dev", "--port", port)) as second:
        second.view("requests")
        for name in "after", "later":
            User.create(client(second), name)
        shown = open_row(browser, "before")
        assert "after" not in shown
        assert "restarted" in shown
        browser.click("Close")
        browser.click("Pause")
        browser.wait_until("return document.querySelector('.row')?.innerText.includes('later')")
        assert [row[2] for row in rows(browser)] == ["later", "after"]
        browser.open("about:blank")


def test_a_request_and_its_code_have_their_own_region_and_account(browser, server, db):
    account = "1" * 12
    abroad = client(server, ABROAD, account)
    create(abroad)
    browser.open(f"{server.url}/#/requests?region={HOME}")
    wait_for_polls(browser, "requests")
    put(db, "sent-here")
    put(abroad, "sent-there")
    assert ABROAD in open_row(browser, "sent-there")
    browser.click("Copy as code")
    for language in "boto3", "JavaScript", "AWS CLI", "trinamo.client":
        browser.click(language)
        code = browser.script("return [...document.querySelectorAll('dialog pre')].at(-1).innerText")
        assert (ABROAD in code, account in code, HOME in code) == (True, True, False), language
    there, here = rows(browser)[:2]
    assert (ABROAD in there, HOME in here) == (True, True)


def test_the_code_of_a_dialog_has_the_region_of_that_dialog(browser, server, db):
    browser.open(f"{server.url}/#/tables/ledger/items?region={HOME}")
    browser.click("New item")
    browser.script("location.hash = arguments[0]", f"#/tables/ledger/items?region={ABROAD}")
    browser.wait_for("There is no table ledger")
    browser.click("Copy as code")
    browser.wait_for(f'region_name="{HOME}"')


def test_the_filter_finds_each_kind_of_throttling_and_outlasts_a_reload(browser, server, db):
    units = {"ReadCapacityUnits": 1, "WriteCapacityUnits": 1}
    db.create_table(TableName="orders", **KEY, AttributeDefinitions=TYPES, ProvisionedThroughput=units)
    server.change("faults", verb="throttle", operation="PutItem", count=1)
    with pytest.raises(ClientError, match="ProvisionedThroughputExceededException"):
        put(db, "a", table="orders")
    browser.open(f"{server.url}/#/requests")
    browser.write("Filter", "PutItem orders Throttling")
    browser.click("Only errors")
    browser.wait_until("return document.querySelector('.bar .faint').innerText.startsWith('1 of')")
    browser.reload()
    browser.wait_until("return document.querySelector('.bar .faint').innerText.startsWith('1 of')")
    inputs = "const [text, box] = document.querySelectorAll('.bar input'); return [text.value, box.checked]"
    assert browser.script(inputs) == ["PutItem orders Throttling", True]


# -- History


def test_history_opens_before_the_damage_and_finds_each_version(browser, server, db):
    put(db, "a", note="original")
    server.change("clock", advance="1d")
    for note in "edited", "damaged":
        server.change("clock", advance="20s")
        put(db, "a", note=note)
    browser.open(f"{server.url}/#/tables/ledger/history")
    browser.wait_for("changed since")
    assert "edited" in facts(browser)["rows"][0]
    browser.click("Before the previous change")
    browser.wait_for("original")


@pytest.mark.soak
def test_history_steps_through_each_version_of_an_item(browser, server, db):
    server.change("clock", advance="1d")
    for number in range(110):
        put(db, "a", note=f"v{number}.")
    browser.open(f"{server.url}/#/tables/ledger/history")
    browser.click("a")
    browser.wait_for("Each mark is a change to this item.")
    for number in reversed(range(109)):
        browser.wait_for(f"v{number}.")
        browser.click("Before the previous change")
    browser.wait_for("added since")


def test_an_open_history_notices_a_change_soon_after_another(browser, server, db):
    server.change("clock", advance="1d")
    put(db, "a", note="edited")
    browser.open(f"{server.url}/#/tables/ledger/history")
    browser.click("Before the next change")
    browser.wait_for("No item has changed since this time.")
    put(db, "a", note="damaged")
    browser.wait_for("damaged")


# -- the grid and the list of tables


def test_the_grid_follows_a_deletion_that_began_on_another_page(browser, server):
    user = User(browser, server)
    user.visit(part="details")
    user.hold("Scan")
    for _ in range(2):
        browser.click("Delete all items")
    user.wait_until_held()
    user.hold(None)
    user.switch(ABROAD)
    browser.wait_for(f"orders in {ABROAD}")
    user.switch(HOME)
    browser.wait_for(f"orders in {HOME}")
    user.release()
    browser.wait_for("No items yet")


def test_the_grid_follows_an_edit_that_was_reopened(browser, server, db):
    put(db, "a", note="stored")
    browser.open(f"{server.url}/#/tables/ledger/items")
    open_row(browser, "stored")
    browser.write("Item", json.dumps({"id": "a", "note": "reopened"}))
    browser.escape()
    browser.click("History")
    browser.wait_for("Restore as new table")
    browser.click("Items")
    browser.wait_for(" ms")
    browser.click("Reopen")
    browser.click("Save")
    browser.wait_until("return document.querySelector('.row')?.innerText.includes('reopened')")


def test_the_grid_loses_the_items_that_the_clock_has_expired_and_keeps_its_selection(browser, server, db):
    ttl = {"Enabled": True, "AttributeName": "until"}
    db.update_time_to_live(TableName="ledger", TimeToLiveSpecification=ttl)
    until = int(server.view("requests")["now"]) + 600
    db.put_item(TableName="ledger", Item={"id": {"S": "mayfly"}, "until": {"N": str(until)}})
    put(db, "tortoise")
    browser.open(f"{server.url}/#/tables/ledger/items")
    browser.click("Select all loaded items")
    browser.wait_for("Delete 2 items")
    server.change("clock", advance="1h")
    browser.wait_for("Delete 1 item")
    assert [row[1] for row in rows(browser)] == ["tortoise"]


def test_the_grid_follows_a_new_table_while_it_is_seeded(browser, server, db):
    put(db, "old")
    browser.open(f"{server.url}/#/tables/ledger/items")
    browser.wait_for("old")
    db.delete_table(TableName="ledger")
    create(db)
    browser.wait_for("No items yet")
    put(db, "seed")
    browser.wait_for("seed")


def test_the_counts_of_other_tables_and_the_indexes_refresh(browser, server, db):
    create(db, "other")
    browser.open(f"{server.url}/#/tables/ledger/items")
    browser.wait_for("other\n0")
    put(db, "a", "b", table="other")
    updates = [{"Create": INDEX}]
    db.update_table(TableName="ledger", AttributeDefinitions=TYPES, GlobalSecondaryIndexUpdates=updates)
    browser.wait_for("other\n2")
    browser.choose("Read from", "index by-id")
    browser.click("Find")
    browser.wait_for("No items in this index")
    db.update_table(TableName="ledger", GlobalSecondaryIndexUpdates=[{"Delete": {"IndexName": "by-id"}}])
    browser.wait_for("No items yet")


# -- URLs


@pytest.mark.soak_cases("streams", "usage", "backups")
@pytest.mark.parametrize("page", ["tables", "streams", "usage", "backups", "cluster"])
def test_a_url_leads_to_its_region_in_a_tab_that_shows_another(browser, server, db, page):
    put(db, "a")
    browser.open(f"{server.url}/#/{page}")
    browser.wait_until(f"return location.hash.includes('region={HOME}')")
    shared = browser.script("return location.href")
    browser.open(f"{server.url}/#/cluster?region={ABROAD}")
    browser.wait_for("3 of 3 nodes")
    browser.open(shared)
    browser.wait_for("3 of 3 nodes")
    assert facts(browser)["place"].endswith(HOME)


def test_a_link_that_is_copied_has_its_region(browser, server, db):
    browser.open(f"{server.url}/#/tables")
    copy = "arguments[0].dispatchEvent(new Event('contextmenu', { bubbles: true })); return arguments[0].hash"
    browser.wait_for(" ms")
    link = browser.script("return document.querySelector('nav.list a')")
    assert browser.script(copy, link) == f"#/tables/ledger/items?region={HOME}"


def test_the_page_cluster_keeps_its_table_after_a_reload(browser, server, db):
    create(db, "other")
    browser.open(f"{server.url}/#/cluster")
    browser.choose("Table", "other")
    browser.wait_for("Throttle other")
    browser.reload()
    browser.wait_for("Throttle ")
    assert "Throttle other" in browser.script("return document.body.innerText")


# -- Elements that a page holds


def test_the_slider_of_history_outlives_a_failed_poll(browser, server, db):
    put(db, "a")
    browser.open(f"{server.url}/#/tables/ledger/history")
    browser.wait_for("added since")
    browser.script("document.querySelector('.timeline input').dispatchEvent(new Event('pointerdown'))")
    browser.script("window.real = fetch; window.fetch = () => Promise.reject(new TypeError('no network'))")
    browser.wait_until("return document.querySelector('.history .problem')")
    put(db, "b")
    browser.script("window.fetch = real")
    browser.wait_for("2 items")
    wait_for_polls(browser, "DescribeContinuousBackups")
    assert facts(browser)["empty"] == []
    # The release of the pointer has not reached the slider, which was off the page.
    assert browser.script("return document.querySelectorAll('.timeline .marks line').length") == 2


def test_each_element_that_a_component_keeps_is_marked_as_held():
    """`render` would otherwise turn it into another element with the same tag, or attach only its children."""
    lines = (line for file in ASSETS.glob("*.js") for line in file.read_text(encoding="utf-8").splitlines())
    assert [line for line in lines if re.search(r"this\.#?\w+ (\?\?)?= h\(", line)] == []


def test_history_counts_no_items_if_it_cannot_read_them(browser, server, db):
    server.change("clock", advance="1h")
    put(db, "a")
    server.remove("clock")
    put(db, "b")
    browser.open(f"{server.url}/#/tables/ledger/history")
    browser.wait_for("the clock was set back")
    assert "0 items" not in browser.script("return document.querySelector('.status').innerText")
