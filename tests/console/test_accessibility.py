"""axe-core reports nothing serious or critical on any page, in light and in dark colors."""

import pytest

from console.user import ABROAD, HOME, User, item
from javascript.workspace import npm
from toolchains import needs

pytestmark = [pytest.mark.slow, needs("node")]

AXE = "axe-core@4.14.1"
RUN = """
const { violations } = await axe.run({ resultTypes: ["violations"] });
const serious = violations.filter(({ impact }) => ["serious", "critical"].includes(impact));
return serious.flatMap(({ id, nodes }) => nodes.slice(0, 2).map((node) => `${id}: ${node.html.slice(0, 120)} ${node.failureSummary}`));
"""
# The path of a page, a text that it shows, and the buttons that lead to further states.
PAGES = [
    (
        "tables/orders/items",
        "29 items",
        ["Select", "Delete 1 item"],
        ["New item", "Copy as code"],
        ["By partition key"],
        ["Grid"],
    ),
    ("tables/orders/items?index=&pk=none", "Nothing found", ["Add filter"], ["PartiQL"]),
    ("tables/orders/details", "View changes", ["Add index"], ["Duplicate table"]),
    ("tables/orders/history", "changed since"),
    ("requests", "PutItem", ["Permissions"]),
    ("usage/orders", "5 minutes"),
    ("advice", "Start watching"),
    ("streams/orders", "created"),
    ("backups", "nightly"),
    ("regions", "eventual consistency"),
    ("cluster", "1 active fault", ["Other fault…"], ["Reset…"]),
]


def test_no_page_has_a_serious_violation(browser, server, tmp_path):
    npm(
        tmp_path,
        "install",
        "--prefix",
        ".",
        "--no-audit",
        "--no-fund",
        "--ignore-scripts",
        "--prefer-offline",
        AXE,
    )
    axe = (tmp_path / "node_modules/axe-core/axe.min.js").read_text(encoding="utf-8")
    user = User(browser, server)
    client = user.clients[HOME]
    user.create(client, "global")
    client.update_table(TableName="global", ReplicaUpdates=[{"Create": {"RegionName": ABROAD}}])
    client.update_table(
        TableName="orders",
        StreamSpecification={"StreamEnabled": True, "StreamViewType": "NEW_AND_OLD_IMAGES"},
    )
    client.update_continuous_backups(
        TableName="orders", PointInTimeRecoverySpecification={"PointInTimeRecoveryEnabled": True}
    )
    client.create_backup(TableName="orders", BackupName="nightly")
    server.change("clock", advance="1h")
    changes = [item(HOME, "orders", "added"), item(HOME, "orders", "k00") | {"n": {"N": "1"}}]
    client.transact_write_items(
        TransactItems=[{"Put": {"TableName": "orders", "Item": each}} for each in changes]
    )
    client.put_item(TableName="global", Item={"id": {"S": "a"}})
    server.change("faults", verb="throttle", table="orders_copy")
    found = set()
    for path, text, *routes in PAGES:
        browser.open(f"{server.url}/#/{path}{'&' if '?' in path else '?'}region={HOME}")
        browser.wait_for(text)
        browser.script(axe)
        for names in [[], *routes]:
            for name in names:
                browser.click(name)
            found.update(browser.script(RUN))
            with browser.dark():
                found.update(browser.script(RUN))
            browser.script("for (const dialog of document.querySelectorAll('dialog')) dialog.close()")
    assert not found, "\n".join(sorted(found))
