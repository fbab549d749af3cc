"""Backups and the time slider, in a real browser."""

import pytest

from console.calls import call, make_table, put
from dynamodb.support.jobs import import_request
from dynamodb.support.server import serving

pytestmark = pytest.mark.slow

MARKUP = "<img src=x onerror=document.title='executed'>"
HOME = "\ue011"


def note(browser, table, id_):
    found = call(browser, "GetItem", TableName=table, Key={"id": {"S": id_}}, ConsistentRead=True)
    return found.get("Item", {}).get("note", {}).get("S")


def test_an_item_and_a_table_are_restored_from_the_slider(browser, server):
    browser.open(server.url)
    make_table(browser, "notes")
    put(browser, "notes", "it's (1)", note={"S": "first"})
    browser.open(f"{server.url}/#/tables/notes/history")
    browser.click("Turn on")
    browser.wait_for("No item has changed since this time.")
    for text in (MARKUP, "third"):
        server.change("clock", advance="1h")
        put(browser, "notes", "it's (1)", note={"S": text})
    put(browser, "notes", "later", note={"S": "new"})
    browser.open(f"{server.url}/#/tables/notes/history")
    browser.wait_for(MARKUP)
    browser.wait_for("added since")
    browser.click("it's (1)")
    browser.wait_for("Each mark is a change to this item.")
    browser.click("Before the previous change")
    browser.wait_for("first")
    browser.click("Restore")
    browser.wait_for('Item restored: id "it\'s (1)"')
    assert note(browser, "notes", "it's (1)") == "first"

    browser.click("All items")
    browser.press("Time", HOME)
    browser.click("Restore as new table")
    browser.click("Restore")
    browser.wait_for("1 item · ")
    assert [note(browser, "notes-restored", id_) for id_ in ("it's (1)", "later")] == ["first", None]
    assert [each for each in browser.errors() if "Failed to load resource" not in each] == []
    assert browser.script("return document.images.length") == 1  # the logo


def test_a_backup_is_made_restored_and_deleted_by_clicks(browser, server):
    server.change("reset")
    browser.open(server.url)
    make_table(browser, "kept")
    put(browser, "kept", "a", note={"S": "saved"})
    browser.click("Backups")
    browser.wait_for("None yet")
    browser.click("New backup")
    browser.write("Backup name", "nightly")
    browser.click("Back up")
    browser.click("Restore")
    browser.write("New table", "again")
    browser.click("Restore")
    browser.wait_for("saved")
    assert note(browser, "again", "a") == "saved"
    browser.click("Backups")
    browser.click("Delete")
    browser.click("Delete backup")
    browser.wait_for("None yet")


def test_jobs_are_listed_with_their_failures(browser, server):
    server.change("reset")
    browser.open(server.url)
    call(browser, "ImportTable", **import_request(name="wanted"))
    browser.click("Backups")
    for text in ("Exports and imports", "wanted", "FAILED", "start with --s3"):
        browser.wait_for(text)


def test_the_history_and_the_backups_are_read_with_a_signature(browser, tmp_path):
    (tmp_path / "keys").write_text("[default]\naws_access_key_id = ada\naws_secret_access_key = secret\n")
    with serving("--auth", str(tmp_path / "keys"), "--nodes", "1") as server:
        browser.open(server.url)
        browser.write("Access key ID", "ada")
        browser.write("Secret access key", "secret")
        browser.click("Use")
        browser.wait_for("No tables yet")
        make_table(browser, "signed")
        recovery = {"PointInTimeRecoveryEnabled": True}
        call(
            browser, "UpdateContinuousBackups", TableName="signed", PointInTimeRecoverySpecification=recovery
        )
        put(browser, "signed", "ä (*) +", note={"S": "new"})
        call(browser, "CreateBackup", TableName="signed", BackupName="nightly")
        browser.click("Backups")
        browser.wait_for("nightly")
        browser.click("signed")
        browser.click("ä (*) +")
        browser.wait_for("Each mark is a change to this item.")
        browser.wait_for("added since")
