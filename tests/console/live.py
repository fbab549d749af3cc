"""Compares a page that has stayed open with the same URL in another browser."""

import time

import boto3
from botocore.config import Config

from console.browser import POLL_SECONDS, WAIT_SECONDS_MAX
from console.user import HOME, User

STREAM = {"StreamEnabled": True, "StreamViewType": "NEW_AND_OLD_IMAGES"}
RECOVERY = {"PointInTimeRecoverySpecification": {"PointInTimeRecoveryEnabled": True}}

# All that a page says about the data, without milliseconds and the time in an error.
# A grid has only its visible rows, so their number is added.
_FACTS = """
const texts = (selector) => [...document.querySelectorAll(selector)].map((each) => each.innerText.replace(/\\S+T\\S+Z/, ""));
return {
  place: document.querySelector("#top select")?.value,
  tables: texts("nav.list li"),
  head: texts(".table-head"),
  indexes: texts(".find option"),
  count: document.querySelector(".grid")?.ariaRowCount,
  rows: texts(".row .line, .version").map((text) => text.replace(/(?<=:\\d\\d)\\.\\d+/, "")),
  empty: texts(".empty:not([hidden])"),
  problems: texts(".problem").filter(Boolean),
};
"""


def client(server, region=HOME, key="any"):
    keys = {"aws_access_key_id": key, "aws_secret_access_key": "any"}
    config = Config(retries={"total_max_attempts": 1})
    return boto3.client("dynamodb", endpoint_url=server.url, region_name=region, config=config, **keys)


def create(db, name="ledger"):
    User.create(db, name, StreamSpecification=STREAM)
    db.update_continuous_backups(TableName=name, **RECOVERY)


def hide(browser, is_hidden):
    """A hidden page does not poll."""
    script = "Object.defineProperty(document, 'hidden', { value: arguments[0], configurable: true })"
    browser.script(script, is_hidden)


def facts(browser):
    return browser.script(_FACTS)


def rows(browser):
    """Return the cells of the rows in view."""
    script = "return [...document.querySelectorAll('.row .line')].map((line) => [...line.children].map((cell) => cell.innerText))"
    return browser.script(script)


def check_equals_reload(browser, other):
    """Wait until the page shows what the browser `other` shows after it has loaded the same URL."""
    other.forget()
    other.open(browser.script("return location.href"))
    other.wait_until(
        "return document.querySelector('.nodes') && document.querySelector('.row, .version, .empty > *')"
    )
    deadline = time.monotonic() + WAIT_SECONDS_MAX
    while facts(browser) != facts(other) and time.monotonic() < deadline:
        time.sleep(POLL_SECONDS)
    shown, reloaded = facts(browser), facts(other)
    assert shown == reloaded, f"the page shows\n{shown}\nbut a reload shows\n{reloaded}"
    other.open("about:blank")
