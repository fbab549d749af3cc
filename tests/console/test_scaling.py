"""Auto scaling on the page of a table, in a real browser."""

import pytest

from console.calls import call
from dynamodb.support.scaling import creation, named, policy

pytestmark = pytest.mark.slow


def test_the_page_of_a_table_shows_its_targets_and_activities(browser, server):
    browser.open(server.url)
    browser.errors()  # those of the pages of earlier tests
    call(browser, "CreateTable", **creation("scaled"))
    register = "application-autoscaling:RegisterScalableTarget"
    call(browser, register, **named("scaled"), MinCapacity=1, MaxCapacity=1_500)
    call(browser, "application-autoscaling:PutScalingPolicy", **policy("scaled"))
    call(browser, register, **named("scaled", "idx", "Read"), MinCapacity=8, MaxCapacity=20)
    browser.open(f"{server.url}/#/tables/scaled/details")
    for text in ("1,500", "50% utilization", "Reads of idx", "minimum capacity was set to 8"):
        browser.wait_for(text)
    assert browser.errors() == []
