"""The panel Permissions, in a browser."""

import pytest

from permissions.requests import allow, code, get, policy, signed

pytestmark = pytest.mark.slow


def test_the_panel_explains_a_refusal_and_shows_the_least_policy(browser, server):
    issued = server.change(
        "credentials",
        policy=policy(allow("GetItem", Sid="<b>Reads</b>", Condition={"Null": {"aws:username": False}})),
    )
    browser.open(server.url)
    browser.wait_for("of 3 nodes")
    code(signed(server, issued["AccessKeyId"]), "GetItem", get("ann"))
    browser.click("Requests")
    browser.click("Permissions")
    browser.wait_for("statement <b>Reads</b> in the identity-based policy does not apply")
    browser.wait_for(issued["AccessKeyId"])
    browser.wait_for('"dynamodb:GetItem"')
