"""The console marks an alias, and its dialogs name the Region of the table that they change."""

import pytest

from dynamodb.support.server import serving
from server.test_initial_changes import EU, US, template
from server.test_project_load import write

pytestmark = pytest.mark.slow


def test_an_alias_is_marked_and_its_table_is_not(browser, tmp_path):
    write(tmp_path / "stack.json", template())
    with serving("--init", str(tmp_path / "stack.json"), "--region", EU, "--nodes", "1") as server:
        for part, buttons in (
            ("details", ["Delete all items", "Delete table", "Add replica"]),
            ("items", ["New item"]),
        ):
            browser.open(f"{server.url}/#/tables/tab/{part}?region={US}")
            browser.wait_for(f"alias of tab in {EU}")
            browser.wait_until("return document.querySelector('.list .tag')?.textContent === 'alias'")
            for button in buttons:
                browser.click(button)
                browser.wait_for(f"This changes table tab in {EU}.")
                browser.click("Cancel")
        browser.open(f"{server.url}/#/tables/tab/details?region={EU}")
        browser.click("Delete table")
        browser.wait_for("Delete table tab?")
        assert "alias" not in browser.script("return document.body.innerText")
