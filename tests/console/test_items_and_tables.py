"""The page Tables in a real browser: items, PartiQL, and the settings of a table."""

import json

import pytest

from console.browser import Browser
from console.calls import call, make_table, put, put_all
from dynamodb.support.server import Server

pytestmark = pytest.mark.slow

PAGE = 1000  # items that the console reads at once
TABLE = "orders"


@pytest.fixture(autouse=True)
def _table(browser: Browser, server: Server) -> None:
    """Make an empty table."""
    server.change("reset")
    browser.open(f"{server.url}/#/cluster")  # the page Tables would open the table whenever it finds it
    make_table(browser, TABLE)


def show(browser: Browser, server: Server, part: str = "items") -> None:
    browser.open(f"{server.url}/#/tables/{TABLE}/{part}")


def open_item(browser: Browser, id_: str) -> None:
    script = (
        "return [...document.querySelectorAll('.row .cell')].find((cell) => cell.innerText === arguments[0])"
    )
    browser.wait_until(script, id_)
    browser.script(f"({script.removeprefix('return ')}).click()", id_)


def ids(browser: Browser, table: str = TABLE) -> set[str]:
    items = call(browser, "Scan", TableName=table, ConsistentRead=True)["Items"]
    return {item["id"]["S"] for item in items}


def test_an_item_is_edited_duplicated_and_deleted(browser: Browser, server: Server) -> None:
    put(browser, TABLE, "a", status={"S": "open"}, sizes={"NS": ["1", "2"]})
    put(browser, TABLE, "b")
    show(browser, server)
    open_item(browser, "b")
    browser.write("Item", '{"id": "b", "status": "paid"}')
    browser.click("Save")
    browser.wait_for("paid")
    open_item(browser, "a")
    browser.wait_for("Each value has its type")  # since plain JSON has no sets
    browser.click("Duplicate")
    browser.write("Item", '{"id": {"S": "c"}, "sizes": {"NS": ["3"]}}')
    browser.click("Create")
    browser.wait_for("3 items")
    open_item(browser, "a")
    browser.click("Delete")
    browser.wait_for("Delete this item?")
    browser.click("Delete")
    browser.wait_for("Item deleted.")
    assert ids(browser) == {"b", "c"}
    browser.click("Select all loaded items")
    browser.click("Delete 2 items")
    browser.wait_for("This cannot be undone")
    browser.click("Delete")
    browser.wait_for("No items yet")
    assert ids(browser) == set()


def test_nested_values_unfold_below_their_row(browser: Browser, server: Server) -> None:
    lines = {"L": [{"M": {"product": {"S": "kettle"}, "marks": {"L": [{"S": "deeply nested"}] * 9}}}]}
    put(browser, TABLE, "a", lines=lines)
    show(browser, server)
    browser.wait_until("return document.querySelector('.nested')")
    assert not browser.script("return document.querySelector('.details')")
    browser.script("document.querySelector('.nested').click()")
    browser.wait_until("return document.querySelector('.details')?.innerText.includes('deeply nested')")


def test_the_next_pages_are_read_at_the_end_of_the_grid(browser: Browser, server: Server) -> None:
    put_all(browser, TABLE, [{"id": {"S": str(n)}} for n in range(PAGE + 5)])
    show(browser, server)
    browser.wait_for(f"{PAGE:,} items so far")
    browser.script("document.querySelector('.grid').scrollTop = 1e6")
    browser.wait_for(f"{PAGE + 5:,} items")


def test_10000_rows_scroll_with_a_few_elements(browser: Browser) -> None:
    shown = browser.script(
        """
        const { Grid } = await import("/console/grid.js");
        const grid = new Grid({ label: "Numbers", columns: [{ title: "n", width: 90, cell: (n) => String(n) }] });
        grid.element.style.height = "600px";
        document.body.replaceChildren(grid.element);
        grid.setRows(Array.from({ length: 10000 }, (_, n) => n));
        const frame = () => new Promise((resolve) => requestAnimationFrame(() => setTimeout(resolve)));
        const shown = [];
        for (const position of [0, 150000, 1e9]) {
            grid.element.scrollTop = position;
            await frame();
            await frame();
            shown.push([...document.querySelectorAll(".row")].map((row) => Number(row.innerText)));
        }
        return shown;
        """
    )
    top, middle, bottom = shown
    assert (top[0], 5000 in middle, bottom[-1]) == (0, True, 9999)
    assert max(map(len, shown)) < 60


def test_a_statement_of_partiql_is_performed(browser: Browser, server: Server) -> None:
    put(browser, TABLE, "a")
    show(browser, server)
    browser.click("PartiQL")
    browser.write("PartiQL statement", f"INSERT INTO {TABLE} VALUE {{'id': 'b', 'n': 7}}")
    browser.click("Run")
    browser.wait_for("ExecuteStatement")
    browser.write("PartiQL statement", f"SELECT id FROM {TABLE} WHERE n = 7")
    browser.click("Run")
    browser.wait_until(
        "return [...document.querySelectorAll('.row')].map((row) => row.innerText.trim()).join() === 'b'"
    )
    assert ids(browser) == {"a", "b"}


def test_a_table_gets_an_index_a_stream_and_a_time_to_live(browser: Browser, server: Server) -> None:
    show(browser, server, "details")
    browser.click("Add index")
    browser.write("Index name", "by-city")
    browser.write("Index: Partition key", "city")
    browser.press("Index: Partition key")
    browser.wait_for("by-city")
    for setting in ("The stream keeps changes", "Items expire at the time in the attribute expires"):
        browser.click("Turn on")  # the first of those that are off
        if "expire" in setting:
            browser.press("Attribute")
        else:
            browser.choose("View type", "keys only")
            browser.click("Turn on")
        browser.wait_for(setting)
    table = call(browser, "DescribeTable", TableName=TABLE)["Table"]
    assert {index["IndexName"] for index in table["GlobalSecondaryIndexes"]} == {"by-customer", "by-city"}
    assert table["StreamSpecification"] == {"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"}


def test_a_table_is_made_with_a_local_index_that_has_some_attributes(
    browser: Browser, server: Server
) -> None:
    show(browser, server)
    browser.click("New table")
    browser.write("Table name", "visits")
    browser.write("Partition key", "page")
    browser.write("Sort key", "at")
    browser.click("Add index")
    browser.write("Index name", "by-user")
    browser.write("Index: Partition key", "unused")
    browser.choose("Index kind", "local (LSI), with the table's partition key")
    browser.write("Index: Sort key", "user")
    browser.choose("Index projection", "keys and…")
    browser.write("Included attributes", "country, device")
    browser.click("Create table")
    browser.wait_for("Table visits created in us-east-1.")
    (index,) = call(browser, "DescribeTable", TableName="visits")["Table"]["LocalSecondaryIndexes"]
    assert [key["AttributeName"] for key in index["KeySchema"]] == ["page", "user"]
    assert index["Projection"] == {"ProjectionType": "INCLUDE", "NonKeyAttributes": ["country", "device"]}


def test_all_items_are_downloaded_and_deleted(browser: Browser, server: Server) -> None:
    put(browser, TABLE, "a", sizes={"NS": ["1"]})
    put(browser, TABLE, "b")
    show(browser, server)
    browser.wait_for("Download")
    browser.script(
        """
        URL.createObjectURL = (blob) => (window.saved = blob);
        HTMLAnchorElement.prototype.click = () => null; // would store a file on this machine
        """
    )
    browser.click("Download")
    lines = browser.script("return window.saved.text()").splitlines()
    assert {json.loads(line)["Item"]["id"]["S"] for line in lines} == {"a", "b"}
    show(browser, server, "details")
    browser.wait_for("On-demand.")
    browser.click("Delete all items")
    browser.wait_for("The table and its indexes are kept.")
    browser.click("Delete all items")
    browser.wait_for("All items deleted: 2 from orders in us-east-1.")
    assert ids(browser) == set()


def test_a_table_is_duplicated_with_its_items_and_deleted(browser: Browser, server: Server) -> None:
    put(browser, TABLE, "a")
    show(browser, server, "details")
    browser.click("Duplicate table")
    browser.click("Create table")
    browser.wait_until("return location.hash.includes('orders-copy')")
    browser.wait_for("1 item")
    assert ids(browser, "orders-copy") == {"a"}
    show(browser, server, "details")
    browser.click("Delete table")
    browser.wait_for("This cannot be undone")
    browser.click("Delete table")
    browser.wait_for("Table orders deleted in us-east-1.")
    browser.wait_until(
        'return (await (await import("/console/api.js")).listTables()).join() === "orders-copy"'
    )
