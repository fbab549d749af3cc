"""A seeded walk through the console. Each chore has a slip or a slow response, and then all tables are compared.

A second walk disturbs the server, and compares the page that has stayed open with a reload.
"""

import json
import random
import urllib.parse
from contextlib import closing

import pytest

from console.browser import browsing
from console.disturbances import DISTURBANCES, Scene
from console.live import check_equals_reload
from console.user import IDS, REGIONS, TABLES, User

pytestmark = pytest.mark.slow


def other(pair, one):
    return pair[pair[0] == one]


def create_item(user, rng, region, table):
    id_ = f"new{rng.randrange(10**6)}"
    user.browser.click("New item")
    user.browser.write("Item", json.dumps({"id": id_}))
    user.browser.click("Create")
    user.browser.wait_for("Item created")
    user.expected[region][table][id_] = {"id": {"S": id_}}


def delete_if_offered(user, region, table, ids):
    """Delete all rows, which stand for these items. The console may refuse, but it may not delete others."""
    if user.offers("Select all loaded items"):
        user.browser.click("Select all loaded items")
        user.browser.click(f"Delete {len(ids)} item{'s' * (len(ids) > 1)}")
        user.browser.click("Delete")
        for id_ in ids:
            del user.expected[region][table][id_]


def type_a_statement_without_running_it(user, rng, region, table):
    statement = f"DELETE FROM {table} WHERE id = '{rng.choice(IDS)}'"
    if rng.random() < 0.5:
        user.visit(table, region=region)
        user.type_statement(statement)
    else:
        user.visit(table, region=region, query=f"&partiql={urllib.parse.quote(statement)}")
    create_item(user, rng, region, table)


def run_a_statement_with_one_long_gesture(user, rng, region, table):
    id_ = rng.choice(IDS)
    user.visit(table, region=region)
    user.type_statement(f"UPDATE {table} SET n = n + 10 WHERE id = '{id_}'")
    browser = user.browser
    with rng.choice(
        [browser.double_clicking("Run"), browser.holding_enter("PartiQL statement", control=True)]
    ):
        user.settle()
    user.expected[region][table][id_]["n"] = {"N": "10"}
    user.check()
    create_item(user, rng, region, table)


def delete_rows_of_the_other_table(user, rng, region, table):
    source = other(TABLES, table)
    user.visit(table, region=region)
    user.run(f"SELECT * FROM {source}")
    user.browser.wait_for(f"{source} in {region}")
    delete_if_offered(user, region, source, list(user.expected[region][source]))


def delete_a_row_with_a_nested_id(user, rng, region, table):
    id_ = rng.choice(IDS[:-1])
    user.visit(table, region=region)
    user.run(f"SELECT customer.id, origin FROM {table} WHERE id = '{id_}'")
    delete_if_offered(user, region, table, [id_])


def switch_the_region_during_a_deletion(user, rng, region, table):
    user.visit(table, rng.choice(["details", "items"]), region)
    user.hold("BatchWriteItem" if user.offers("Delete all items") else "DeleteItem")
    if user.offers("Delete all items"):
        for _ in range(2):
            user.browser.click("Delete all items")
        user.expected[region][table].clear()
    else:
        delete_if_offered(user, region, table, list(user.expected[region][table]))
    user.wait_until_held()
    user.switch(other(REGIONS, region))
    user.release()


def go_to_the_other_region_behind_a_dialog(user, rng, region, table):
    user.visit(table, region=region)
    id_ = user.first_id()
    user.click_row(id_)
    user.browser.write("Item", json.dumps({"id": id_, "edited": True}))
    elsewhere = other(REGIONS, region)
    user.browser.script("location.hash = arguments[0]", f"#/tables/{table}/items?region={elsewhere}")
    user.browser.wait_for(f"{table} in {elsewhere}")
    if rng.random() < 0.5:
        user.browser.click("Save")
        user.expected[region][table][id_] = {"id": {"S": id_}, "edited": {"BOOL": True}}
    else:
        for _ in range(2):
            user.browser.click("Delete")
        del user.expected[region][table][id_]


def select_an_old_row_during_a_slow_query(user, rng, region, table):
    user.visit(table, region=region)
    id_ = rng.choice([each for each in IDS if each != user.first_id()])
    user.hold("Query")
    user.browser.write("id", id_)
    user.browser.click("Find")
    user.wait_until_held()
    user.browser.script("document.querySelector('.row input').click()")
    user.release()
    user.browser.click("Select")
    user.browser.script("document.querySelector('.status .danger').click()")
    user.browser.click("Delete")
    del user.expected[region][table][id_]


def hold_enter_on_a_dangerous_button(user, rng, region, table):
    user.visit(table, "details", region)
    with user.browser.holding_enter(rng.choice(["Delete table", "Delete all items"])):
        user.dialog_text()


CHORES = [
    type_a_statement_without_running_it,
    run_a_statement_with_one_long_gesture,
    delete_rows_of_the_other_table,
    delete_a_row_with_a_nested_id,
    switch_the_region_during_a_deletion,
    go_to_the_other_region_behind_a_dialog,
    select_an_old_row_during_a_slow_query,
    hold_enter_on_a_dangerous_button,
]


@pytest.mark.soak_cases("2")
@pytest.mark.parametrize("seed", [1, 2])
def test_only_what_the_user_asked_for_changes(browser, server, seed):
    rng, user = random.Random(seed), User(browser, server)
    for chore in rng.sample(CHORES, len(CHORES)):
        region, table = rng.choice(REGIONS), rng.choice(TABLES)
        print(chore.__name__, region, table)
        chore(user, rng, region, table)
        user.check()
        user.restock()
    assert [each for each in browser.errors() if "Failed to load resource" not in each] == []


@pytest.fixture(scope="module")
def second_browser(browser):
    with browsing("--window-size=1200,900") as opened:
        yield opened


@pytest.mark.soak_cases("requests", "streams/ledger", "tables/ledger/history")
@pytest.mark.parametrize(
    "page", ["streams/ledger", "requests", "tables/ledger/items", "tables/ledger/history"]
)
def test_an_open_page_equals_a_reload_after_each_disturbance(browser, second_browser, tmp_path, page):
    rng = random.Random(page)
    with closing(Scene(browser, rng, tmp_path)) as scene:
        scene.is_feed = not page.startswith("tables")
        browser.open(f"{scene.server.url}/#/{page}?region={REGIONS[0]}")
        for disturb in rng.sample(DISTURBANCES, len(DISTURBANCES)):
            print(disturb.__name__)
            disturb(scene)
            check_equals_reload(browser, second_browser)
        browser.open("about:blank")
    assert [each for each in browser.errors() if "Failed to load resource" not in each] == []
