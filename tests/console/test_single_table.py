"""The page Tables with items of several kinds in one table: columns, long keys, groups, paths, dates and conflicts."""

from typing import Any

import pytest

from console.browser import Browser
from console.calls import call, put_all
from dynamodb.support.server import Server

pytestmark = pytest.mark.slow

TABLE = "library"
ROWS = "return [...document.querySelectorAll('.row')].map((row) => row.innerText)"


@pytest.fixture(autouse=True)
def _table(browser: Browser, server: Server) -> None:
    server.change("reset")
    browser.open(f"{server.url}/#/cluster")
    call(
        browser,
        "CreateTable",
        TableName=TABLE,
        KeySchema=[{"AttributeName": "PK", "KeyType": "HASH"}, {"AttributeName": "SK", "KeyType": "RANGE"}],
        AttributeDefinitions=[{"AttributeName": name, "AttributeType": "S"} for name in ("PK", "SK")],
        BillingMode="PAY_PER_REQUEST",
    )


def item(partition: str, sort: str, **attributes: Any) -> dict[str, Any]:
    values = {"PK": partition, "SK": sort, **attributes}
    return {name: {"S": value} if isinstance(value, str) else value for name, value in values.items()}


def store(browser: Browser, *items: dict[str, Any]) -> None:
    put_all(browser, TABLE, list(items))


def show(browser: Browser, server: Server, *items: dict[str, Any]) -> None:
    store(browser, *items)
    browser.open(f"{server.url}/#/tables/{TABLE}/items")
    browser.wait_for("capacity unit")


def stored(browser: Browser) -> dict[str, Any]:
    (found,) = call(browser, "Scan", TableName=TABLE, ConsistentRead=True)["Items"]
    return found


def test_an_attribute_of_a_late_item_gets_a_column(browser: Browser, server: Server) -> None:
    loans = [item("MEMBER#1", f"LOAN#{number:04}") for number in range(1010)]
    loans[500] |= {"renewals": {"N": "2"}}
    show(browser, server, *loans, item("MEMBER#1", "PROFILE", nickname="Bo"))
    titles = "return document.querySelector('.grid-head').innerText.includes(arguments[0])"
    assert browser.script(titles, "renewals")
    browser.script("document.querySelector('.grid').scrollTop = 1e6")
    browser.wait_for("1,011 items")
    browser.wait_until(titles, "nickname")  # the heading may show that count before the last page arrives
    browser.click("By partition key")
    browser.wait_for("LOAN#0000")
    assert browser.script("return document.querySelectorAll('.collection .item').length") < 500
    browser.wait_until(
        "document.querySelector('.collections').scrollTop = 1e9; return document.body.innerText.includes('Bo')"
    )


def test_attributes_without_a_column_are_counted(browser: Browser, server: Server) -> None:
    show(browser, server, item("a", "b", **{f"shelf{number}": "x" for number in range(105)}))
    assert "7 attributes without a column" in browser.script(
        "return document.querySelector('.status').innerText"
    )


def test_long_keys_are_whole_and_stay_in_view(browser: Browser, server: Server) -> None:
    partition = "BRANCH#0b7e4a52-91c3-4f6d-8a20-5d1e7c9b3f44#SHELF#history"
    sort = "COPY#2031-04-05T10:11:12.000Z#7f3c9e10-2b4d-4c8a-b6e5-0a9d8c7b6e51"
    show(browser, server, item(partition, sort, **{f"note{number}": "n" * 30 for number in range(12)}))
    keys = browser.script(
        """
        const grid = document.querySelector(".grid");
        grid.scrollLeft = 1e6;
        return [...grid.querySelectorAll(".row .cell")].slice(1, 3).map((cell) => {
            const range = new Range();
            range.selectNodeContents(cell);
            const [text, box] = [range.getBoundingClientRect(), cell.getBoundingClientRect()];
            const isWhole = text.right <= box.right && text.bottom <= box.bottom + 1;
            return [cell.innerText, isWhole, box.left >= grid.getBoundingClientRect().left, grid.scrollLeft > 0];
        });
        """
    )
    assert keys == [[partition, True, True, True], [sort, True, True, True]]


@pytest.mark.parametrize(
    ("path", "text", "found"),
    [
        ("author.born", "1815", "nested"),
        ("tags[1]", "rare", "nested"),
        ("isbn.13", "978", "dotted"),
        ('"isbn.13"', "978", "dotted"),
    ],
)
def test_a_filter_takes_a_path(browser: Browser, server: Server, path: str, text: str, found: str) -> None:
    nested = item(
        "a", "nested", author={"M": {"born": {"N": "1815"}}}, tags={"L": [{"S": "old"}, {"S": "rare"}]}
    )
    show(browser, server, nested, item("a", "dotted", **{"isbn.13": "978"}))
    browser.click("Add filter")
    browser.write("attribute", path)
    browser.write("value", text)
    browser.click("Find")
    browser.wait_for("2 scanned")
    (row,) = browser.script(ROWS)
    assert found in row


def test_items_are_grouped_by_partition_key_with_their_own_attributes(
    browser: Browser, server: Server
) -> None:
    member = [item("MEMBER#1", "LOAN#1", due="Friday"), item("MEMBER#1", "PROFILE", nickname="<b>Bo</b>")]
    show(browser, server, *member, item("BOOK#9", "BOOK", title="Emma"))
    browser.click("By partition key")
    groups = """
        const texts = (parent, selector) => [...parent.querySelectorAll(selector)].map((each) => each.innerText);
        return Object.fromEntries([...document.querySelectorAll(".collection")].map((group) => [
            texts(group, "h3")[0],
            [...group.querySelectorAll(".item")].map((item) => texts(item, ".sort, dt, dd")),
        ]));
        """
    assert browser.script(groups) == {
        "MEMBER#1": [["LOAN#1", "due", "Friday"], ["PROFILE", "nickname", "<b>Bo</b>"]],
        "BOOK#9": [["BOOK", "title", "Emma"]],
    }
    browser.script(
        "[...document.querySelectorAll('.item')].find((each) => /Emma/.test(each.innerText)).click()"
    )
    browser.write("Item", '{"PK": "BOOK#9", "SK": "BOOK", "title": "Persuasion"}')
    browser.click("Save")
    browser.wait_for("Item saved.")
    browser.wait_until("return document.querySelector('.collections').innerText.includes('Persuasion')")
    assert [each for each in browser.errors() if "Failed to load resource" not in each] == []


def test_timestamps_are_shown_with_their_dates(browser: Browser, server: Server) -> None:
    numbers = {
        "expiresAt": "2000000000",
        "created_ms": "1234567890123",
        "phone": "1800555019",
        "pages": "412",
    }
    show(browser, server, item("a", "b", **{name: {"N": number} for name, number in numbers.items()}))
    dates = browser.script("return [...document.querySelectorAll('.row time')].map((each) => each.innerText)")
    assert sorted(dates) == ["2009-02-13 23:31:30 UTC", "2033-05-18 03:33:20 UTC"]
    assert "2000000000" in browser.script(ROWS)[0]


@pytest.mark.parametrize(
    "meanwhile", [{"state": "lost"}, {"state": "lent", "fine": "due"}], ids=["changed", "added"]
)
def test_save_does_not_overwrite_a_concurrent_change(
    browser: Browser, server: Server, meanwhile: Any
) -> None:
    show(browser, server, item("a", "b", state="lent"))
    browser.script("document.querySelector('.row .line').click()")
    browser.write("Item", '{"PK": "a", "SK": "b", "state": "returned"}')
    store(browser, item("a", "b", **meanwhile))
    browser.click("Save")
    browser.wait_until("return /changed in the meantime|Item saved/.test(document.body.innerText)")
    assert stored(browser) == item("a", "b", **meanwhile)
    if "fine" in meanwhile:
        browser.click("Load the stored item")
        assert '"fine": "due"' in browser.script("return document.querySelector('.editor').value")
        browser.click("Save")
    else:
        browser.click("Overwrite")
    browser.wait_for("Item saved.")
    assert stored(browser) == item("a", "b", **(meanwhile if "fine" in meanwhile else {"state": "returned"}))


def test_an_item_with_many_attributes_of_all_types_is_saved(browser: Browser, server: Server) -> None:
    sets = {"s": {"SS": ["b", "a"]}, "n": {"NS": ["2", "1.5"]}, "b": {"BS": ["AA=="]}, "none": {"NULL": True}}
    show(browser, server, item("a", "b", **sets, **{f"shelf{number}": "" for number in range(200)}))
    browser.script("document.querySelector('.row .line').click()")
    browser.click("Save")
    browser.wait_for("Item saved.")
    assert not browser.script("return document.querySelector('.notice.error')")
