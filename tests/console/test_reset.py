"""Reset removes what its question names, or nothing."""

import pytest

from cli.calls import run_in_process
from console.user import HOME, User
from dynamodb.support.clients import connect
from dynamodb.support.server import serving, wait_until
from upstream.engines import table

pytestmark = pytest.mark.slow
POLICY = {
    "Version": "2012-10-17",
    "Statement": [{"Effect": "Allow", "Action": "dynamodb:Scan", "Resource": "*"}],
}


def test_a_reset_that_fails_removes_nothing_and_shows_its_progress(browser):
    with serving() as server:
        user = User(browser, server)
        sandbox = server.change("sandboxes")["id"]
        user.create(user.client(HOME, sandbox), "carts")
        snapshot = server.change("snapshot")["id"]
        server.change("faults", verb="throttle", operation="GetItem")
        faults = server.view("faults")
        browser.open(f"{server.url}/#/cluster")
        browser.click("Reset…")
        for node in "n1", "n2":
            server.change("faults", verb="crash", node=node)
        browser.click("Reset")
        shown = browser.wait_until("return document.querySelector('.notice')?.textContent")
        browser.wait_for("the reset failed")
        for node in "n1", "n2":
            server.change("faults", verb="restart", node=node)
        assert server.view("faults") == faults
        assert [each["id"] for each in server.view("sandboxes")["sandboxes"]] == [sandbox]
        wait_until(
            lambda: server.try_change("restore", id=snapshot)[0] == 200, "the snapshot is restored", 60
        )
        assert user.client(HOME, sandbox).list_tables()["TableNames"] == ["carts"]
        assert shown == "Resetting…"


def test_the_question_and_the_help_name_the_permissions_that_a_reset_removes(browser, server):
    user = User(browser, server)
    server.change("acting", policy=POLICY)
    with pytest.raises(user.clients[HOME].exceptions.ClientError, match="AccessDenied"):
        user.clients[HOME].get_item(TableName="orders", Key={"id": {"S": "k00"}})
    assert all(server.view("permissions")[name] for name in ("acting", "refusals"))
    browser.open(f"{server.url}/#/cluster")
    browser.click("Reset…")
    texts = user.dialog_text(), " ".join(run_in_process("reset", "--help").stdout.split())
    browser.click("Reset")
    browser.wait_for("The cluster is empty.")
    assert not any(server.view("permissions")[name] for name in ("acting", "refusals"))
    for words in "acting policies", "recorded policies", "denied requests", "Named snapshots":
        assert all(words in text for text in texts), words


@pytest.fixture
def endpoint(server, monkeypatch, tmp_path):
    """The client of another endpoint, which has the table `theirs`."""
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path))
    server.change("reset")
    client = connect(server.url)
    client.create_table(**table("theirs"))
    client.put_item(TableName="theirs", Item={"id": {"S": "kept"}})
    return client


def write_items(browser, front, stored):
    """Create, change and delete items of the table `mine`. `stored()` returns its items at the other endpoint."""
    browser.open(f"{front.url}/#/tables/mine/items")
    for id_ in "abc":
        browser.click("New item")
        browser.write("Item", f'{{"id": "{id_}", "n": 1}}')
        browser.click("Create")
        browser.wait_until("return !document.querySelector('dialog')")
    browser.wait_for("3 items")
    assert len(stored()) == 3
    browser.script("document.querySelector('.row .line').click()")
    id_ = browser.wait_until("return JSON.parse(document.querySelector('.editor')?.value ?? '{}').id")
    browser.write("Item", f'{{"id": "{id_}", "n": 2.50}}')
    browser.click("Save")
    browser.wait_for("Item saved.")
    assert {"id": {"S": id_}, "n": {"N": "2.5"}} in stored()
    browser.click("Select all loaded items")
    browser.click("Delete 3 items")
    browser.click("Delete")
    browser.wait_for("3 items deleted")
    assert stored() == []


def test_writes_and_a_reset_reach_only_this_runs_tables_of_an_upstream(browser, server, endpoint):
    with serving("--upstream", server.url) as front:
        connect(front.url).create_table(**table("mine"))
        connect(front.url).create_table(**table("safe", DeletionProtectionEnabled=True))
        write_items(browser, front, lambda: endpoint.scan(TableName="mine")["Items"])
        front.change("faults", verb="throttle", operation="Query")
        browser.open(f"{front.url}/#/cluster")
        browser.click("Reset…")
        question = browser.wait_until("return document.querySelector('dialog').innerText")
        browser.click("Reset")
        browser.wait_for("safe was not removed")
        assert endpoint.list_tables()["TableNames"] == ["mine", "safe", "theirs"]
        assert len(front.view("faults")["faults"]) == 1
        endpoint.update_table(TableName="safe", DeletionProtectionEnabled=False)
        browser.click("Reset…")
        browser.click("Reset")
        browser.wait_for("This run's tables were removed.")
        assert front.view("faults")["faults"] == []
    assert endpoint.list_tables()["TableNames"] == ["theirs"]
    assert endpoint.scan(TableName="theirs")["Count"] == 1
    for words in "mine and safe. Other tables are kept.", "denied requests":
        assert words in question


def test_writes_and_a_reset_reach_only_the_copies_at_a_compared_endpoint(browser, server, endpoint):
    with serving("--compare", server.url) as front:
        connect(front.url).create_table(**table("mine"))
        [copy] = set(endpoint.list_tables()["TableNames"]) - {"theirs"}
        write_items(browser, front, lambda: endpoint.scan(TableName=copy)["Items"])
        assert front.view("differences")["differences"] == []
        browser.open(f"{front.url}/#/cluster")
        browser.click("Reset…")
        browser.wait_for(f"Their copies at {server.url} are removed too.")
        browser.click("Reset")
        browser.wait_for("The cluster is empty.")
        assert front.view("cluster")["tables"] == []
        assert endpoint.list_tables()["TableNames"] == ["theirs"]
    assert endpoint.scan(TableName="theirs")["Count"] == 1
