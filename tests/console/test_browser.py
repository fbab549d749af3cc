"""The console in a real browser, used as people do."""

import os
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from console.browser import Browser
from console.calls import PROGRAM, call, make_table
from console.javascript import run_javascript
from dynamodb.support.server import Server, serving

pytestmark = pytest.mark.slow

CONTROL = "\ue009"
ENTER = "\ue007"
RIGHT = "\ue014"
MARKUP = "<img src=x onerror=document.title='executed'>"


def test_a_table_with_an_index_is_made_searched_and_throttled_by_clicks(
    browser: Browser, server: Server
) -> None:
    browser.open(server.url)
    browser.wait_for("No tables yet")
    browser.click("New table")
    browser.write("Table name", "orders")
    browser.write("Partition key", "id")
    browser.click("Add index")
    browser.write("Index name", "by-customer")
    browser.write("Index: Partition key", "customer")
    browser.click("Create table")
    # All objects of JavaScript have a "constructor".
    for number, attribute in enumerate(("constructor", "note", "note")):
        browser.click("New item")
        browser.write("Item", f'{{"id": "o-{number}", "customer": "ada", "{attribute}": "{MARKUP}"}}')
        browser.click("Create")
        browser.wait_for(f"o-{number}")

    browser.choose("Read from", "index by-customer")
    browser.write("customer", "ada")
    browser.click("Find")
    browser.wait_for("Query")
    browser.wait_for("3 items")
    assert browser.script("return document.querySelectorAll('.row').length") == 3
    assert browser.script("return document.images.length") == 1  # the logo: stored markup is shown as text

    browser.click("Cluster")
    browser.click("Crash")
    browser.wait_for("2 of 3 nodes")
    browser.wait_until("return !document.querySelector('.partitions').innerText.includes('none')")
    browser.click("Throttle orders")
    browser.click("Throttle")
    browser.wait_for("table orders")

    browser.click("Tables")
    browser.wait_for("has throttled this request")
    browser.click("Requests")
    browser.wait_for("ThrottlingException: ")
    # Refused requests are listed too. Anything else is an exception, or content that the policy blocked.
    assert [each for each in browser.errors() if "Failed to load resource" not in each] == []
    assert browser.script("return document.title") != "executed"


def test_a_table_that_was_deleted_and_made_again_is_shown(browser: Browser, server: Server) -> None:
    browser.open(f"{server.url}/#/tables/renewed/items")
    browser.wait_for("There is no table renewed")
    create = (
        PROGRAM
        + """
        const key = { KeySchema: [{ AttributeName: "id", KeyType: "HASH" }] };
        const types = [{ AttributeName: "id", AttributeType: "S" }];
        await call("CreateTable", { TableName: "renewed", ...key, AttributeDefinitions: types, BillingMode: "PAY_PER_REQUEST" });
        """
    )
    browser.script(create)
    browser.wait_for("No items yet")
    call(browser, "DeleteTable", TableName="renewed")
    browser.wait_for("There is no table renewed")
    browser.script(create)
    browser.wait_for("No items yet")


def test_an_item_is_made_and_found_with_the_keyboard_and_the_form_stays(
    browser: Browser, server: Server
) -> None:
    browser.open(server.url)
    make_table(browser, "typed")
    browser.open(f"{server.url}/#/tables/typed/items")
    browser.click("New item")
    browser.press("Item", "i-1")  # between the quotation marks of the key
    browser.press("Item", f'{RIGHT}, "customer": "ada"')
    browser.press("Item", f"{CONTROL}{ENTER}")
    browser.wait_for("1 item")
    browser.choose("Read from", "index by-customer")
    browser.write("customer", "ada")
    browser.press("customer", ENTER)
    browser.wait_for("Query")
    browser.click("Cluster")
    browser.wait_for("Partitions of")
    browser.click("Tables")
    browser.wait_for("Query")
    assert browser.script("return document.querySelector('.find select').value") == "by-customer"


def test_the_key_that_saves_an_item_does_not_open_the_editor_again(browser: Browser, server: Server) -> None:
    browser.open(server.url)
    make_table(browser, "saved")
    browser.open(f"{server.url}/#/tables/saved/items")
    browser.click("New item")
    browser.press("Item", "i-1")
    with browser.pressing_control_enter():
        browser.wait_until("return document.activeElement.textContent === 'New item'")
    assert browser.script("return document.querySelectorAll('dialog[open]').length") == 0


def test_a_request_can_be_opened_that_failed_before_the_page_requests_was_shown(
    browser: Browser, server: Server
) -> None:
    browser.open(server.url)
    browser.wait_for("of 3 nodes")
    browser.script(
        PROGRAM
        + """
        await call("GetItem", { TableName: "missing", Key: { id: { S: "unseen" } } }).catch(() => null);
        """
    )
    browser.click("Requests")
    browser.wait_for("ResourceNotFoundException")
    browser.script("document.querySelector('.row.failed .line').click()")
    browser.wait_for('"unseen"')


def test_the_page_cluster_stays_with_its_table_when_all_nodes_were_down(
    browser: Browser, server: Server
) -> None:
    browser.open(server.url)
    make_table(browser, "kept")
    make_table(browser, "zebra")
    browser.open(f"{server.url}/#/cluster/zebra")
    browser.wait_for("Throttle zebra")
    inject = (
        PROGRAM
        + """
        const nodes = (await control("GET", "cluster")).nodes.filter((node) => node.alive === (arguments[0] === "crash"));
        for (const { id } of nodes) await control("POST", "faults", { verb: arguments[0], node: id });
        """
    )
    browser.script(inject, "crash")
    browser.wait_for("0 of 3 nodes")
    browser.wait_until("return !document.body.innerText.includes('Throttle zebra')")
    browser.script(inject, "restart")
    browser.wait_for("Throttle zebra")


def test_requests_are_signed_with_the_keys_of_the_user(browser: Browser, tmp_path: Path) -> None:
    credentials = tmp_path / "credentials"
    credentials.write_text("[ada]\naws_access_key_id = ada\naws_secret_access_key = s3cret/+\n")
    with serving("--auth", str(credentials)) as server:
        browser.open(server.url)
        browser.write("Access key ID", "ada")
        browser.write("Secret access key", "wrong")
        browser.click("Use")
        browser.wait_for("Cannot read the tables")
        browser.click("Access keys")
        browser.write("Secret access key", "s3cret/+")
        browser.click("Use")
        browser.wait_for("No tables yet")
        browser.click("Requests")
        browser.wait_for("Requests per second")
        browser.click("Cluster")
        browser.click("Crash")
        browser.wait_for("2 of 3 nodes")


def test_every_condition_of_the_form_is_a_valid_request(browser: Browser, server: Server) -> None:
    browser.open(server.url)
    refused = browser.script(
        PROGRAM
        + """
        const { emptyForm, toRequest } = await import("/console/query.js");
        const { OF_FILTERS, OF_SORT_KEYS } = await import("/console/find_form.js");
        const key = [{ AttributeName: "id", KeyType: "HASH" }, { AttributeName: "at", KeyType: "RANGE" }];
        const types = key.map(({ AttributeName }) => ({ AttributeName, AttributeType: "S" }));
        const table = { TableName: "conditions", KeySchema: key, AttributeDefinitions: types };
        await call("CreateTable", { ...table, BillingMode: "PAY_PER_REQUEST" });
        const value = { text: "a", other: "b", type: "S" };
        const forms = [
            ...OF_SORT_KEYS.map(([comparison]) => ({ partition: "1", comparison, sort: "a", other: "b" })),
            ...OF_SORT_KEYS.map(([comparison]) => ({ comparison, sort: "a", other: "b" })),
            ...OF_FILTERS.map(([comparison]) => ({ filters: [{ attribute: "name", comparison, ...value }] })),
        ];
        const refused = [];
        for (const form of forms) {
            const { operation, parameters } = toRequest(table, { ...emptyForm(), ...form });
            await call(operation, parameters).catch((error) => refused.push([form, error.message]));
        }
        return refused;
        """
    )
    assert refused == []


def test_copied_code_sends_the_same_request(browser: Browser, server: Server) -> None:
    browser.open(server.url)
    codes: dict[str, str] = browser.script(
        PROGRAM
        + """
        const { LANGUAGES } = await import("/console/code.js");
        const key = { KeySchema: [{ AttributeName: "id", KeyType: "HASH" }] };
        const types = [{ AttributeName: "id", AttributeType: "S" }];
        await call("CreateTable", { TableName: "code", ...key, AttributeDefinitions: types, BillingMode: "PAY_PER_REQUEST" });
        const values = {
            text: { S: `it's "quoted" \\\\ and\\n$HOME é 🚲` },
            list: { L: [{ N: "1.50" }, { BOOL: true }, { NULL: true }, { SS: ["x"] }, { M: { B: { S: "no bytes" } } }] },
        };
        return Object.fromEntries(Object.entries(LANGUAGES).map(([name, write]) => {
            const bytes = name === "AWS CLI" ? {} : { bytes: { B: "AAH/" } }; // whose versions differ in this
            return [name, write("PutItem", { TableName: "code", Item: { id: { S: name }, ...values, ...bytes } }, presentPlace())];
        }));
        """
    )
    javascript, text = codes.pop("JavaScript"), 'it\'s "quoted" \\ and\n$HOME é 🚲'
    if shutil.which("node") is not None:
        values = [{"digits": "1.50"}, True, None, {"set": ["x"]}, {"B": "no bytes"}]
        native = {"id": "JavaScript", "text": text, "list": values, "bytes": "AAH/"}
        assert run_javascript(javascript)["input"] == {"TableName": "code", "Item": native}
    bin_ = Path(sys.executable).parent
    environment = {**os.environ, "PATH": f"{bin_}:{os.environ['PATH']}"}
    for name, code in codes.items():
        command = ["sh", "-c", code] if name == "AWS CLI" else [sys.executable, "-c", code]
        done = subprocess.run(command, env=environment, capture_output=True, text=True, check=False)
        assert done.returncode == 0, f"{code}\n{done.stderr}"
    items = browser.script(
        PROGRAM
        + """
        return (await call("Scan", { TableName: "code", ConsistentRead: true })).Items;
        """
    )
    assert {item.pop("id")["S"] for item in items} == set(codes)
    assert [item.pop("bytes", None) for item in items].count({"B": "AAH/"}) == len(items) - 1
    assert items[0]["text"] == {"S": text}
    assert all(item == items[0] for item in items)
