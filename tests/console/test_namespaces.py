"""Each page keeps to the account and Region in the header, although others have a table of the same name."""

import json

import pytest

from console.calls import call, make_table, put
from dynamodb.support.server import serving
from server.test_sandboxes import TABLE

pytestmark = pytest.mark.slow

DEFAULT, OTHER = "0" * 12, "1" * 12
HOME, ABROAD, FOREIGN = (DEFAULT, "us-east-1"), (DEFAULT, "eu-west-1"), (OTHER, "us-east-1")


def visit(browser, server, page, place):
    browser.open(f"{server.url}/#/{page}?account={place[0]}&region={place[1]}")


def fill(browser, server, *places):
    for place in places:
        visit(browser, server, "cluster", place)
        make_table(browser, "orders")
        for id_ in "abcdef":
            put(browser, "orders", id_)


def ring_text(browser, table="orders"):
    browser.wait_for(f"Throttle {table}")
    return browser.script("return document.querySelector('.ring-text').textContent")


def split(browser, table="orders"):
    browser.reload()  # the ring may be older than the items
    assert ring_text(browser, table) == "1 partition"
    browser.click("Split")
    browser.wait_until("return document.querySelector('.ring-text').textContent === '2 partitions'")


@pytest.mark.soak_cases("place0")
@pytest.mark.parametrize("place", [ABROAD, FOREIGN])
def test_the_ring_and_split_keep_to_one_table(browser, server, place):
    server.change("reset")
    fill(browser, server, HOME, place)
    split(browser)
    visit(browser, server, "cluster", HOME)
    assert ring_text(browser) == "1 partition"


def test_the_keys_of_an_earlier_test_do_not_decide_the_account(browser, server):
    server.change("reset")
    fill(browser, server, HOME)
    keys = {"account": "ada", "secret": "secret"}
    browser.script('return (await import("/console/session.js")).remember(arguments[0])', keys)
    visit(browser, server, "cluster", FOREIGN)
    with pytest.raises(AssertionError, match="ResourceInUseException"):
        make_table(browser, "orders")
    browser.forget()
    fill(browser, server, FOREIGN)


def test_a_split_in_a_sandbox_leaves_the_original_table(browser, tmp_path):
    (tmp_path / "notes.json").write_text(json.dumps(TABLE))
    with serving("--shared", "--init", str(tmp_path / "notes.json")) as server:
        box = server.change("sandboxes")
        visit(browser, server, "cluster", (box["id"], "us-east-1"))
        for key in "abcdef":
            call(browser, "PutItem", TableName="notes", Item={"pk": {"S": key}})
        split(browser, "notes")
        visit(browser, server, "cluster", (OTHER, "eu-west-1"))  # which has the shared tables
        assert ring_text(browser, "notes") == "1 partition"


def test_a_fault_selects_one_table(browser, server):
    server.change("reset")
    fill(browser, server, HOME, ABROAD)
    browser.click("Throttle orders")
    browser.click("Throttle")
    browser.wait_for("1 active fault")
    browser.click("Other fault…")
    browser.script("""
        const choice = document.querySelectorAll("dialog select")[1];
        choice.value = "orders";
        choice.dispatchEvent(new Event("change"));
    """)
    browser.click("Start")
    browser.wait_for("2 active faults")
    faults = server.view("faults")["faults"]
    assert [(each.get("account"), each.get("region")) for each in faults] == [ABROAD, ABROAD]


def test_a_stream_shows_only_its_own_triggers(browser, server):
    with serving("--trigger", f"orders={server.url}") as own:
        for place in HOME, ABROAD, FOREIGN:
            fill(browser, own, place)
            browser.click("Streams")
            browser.wait_for("orders has no stream")
            assert browser.script("return !!document.querySelector('.triggers table')") == (place == HOME)


def test_the_page_regions_shows_the_global_tables_of_one_account(browser, server):
    server.change("reset")
    fill(browser, server, FOREIGN)
    call(browser, "UpdateTable", TableName="orders", ReplicaUpdates=[{"Create": {"RegionName": "eu-west-1"}}])
    browser.click("Regions")
    browser.wait_for("eventual consistency")
    visit(browser, server, "regions", HOME)
    browser.wait_for("No global tables")


@pytest.mark.parametrize("token", ["", "a-token-for-the-console"])
def test_access_keys_decide_the_account(browser, tmp_path, token):
    profile = "[{0}]\naws_access_key_id = {0}\naws_secret_access_key = secret\naws_account_id = {1}\n".format
    (tmp_path / "keys").write_text(profile("ada", DEFAULT) + profile("bob", OTHER))
    with serving("--auth", str(tmp_path / "keys"), *(["--control-token", token] if token else [])) as server:
        browser.open(f"{server.url}/#/cluster")
        for key in "ada", "bob":
            keys = {"account": key, "secret": "secret", "controlToken": token}
            browser.script('return (await import("/console/session.js")).remember(arguments[0])', keys)
            make_table(browser, "orders")
            make_table(browser, f"private-{key}")
            for id_ in "abcdef":
                put(browser, "orders", id_)
                put(browser, f"private-{key}", id_)
            call(browser, "CreateBackup", TableName=f"private-{key}", BackupName="nightly")
        browser.reload()
        for page in "Backups", "Usage", "Cluster":
            browser.click(page)
            browser.wait_until("return document.title.includes(arguments[0])", page)
            browser.wait_for("private-bob")
            assert "private-ada" not in browser.script("return document.body.innerText")
        split(browser)
        assert browser.script("return document.querySelector('#top select').value") == f"{OTHER} us-east-1"
        browser.errors()  # requests were rejected before the sign-in
