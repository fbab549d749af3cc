"""By default, a short page fails only a broken page loop, or a `Limit` with a filter."""

from functools import partial

import pytest
from boto3.dynamodb.conditions import Attr

from testing.simulation.support import Runner, add, fails, passes, plan_in, read, table

WANTED = Attr("id").exists()


def one_page():
    return table.scan()["Items"]


def page_for_a_browser():
    page = table.scan(Limit=10, FilterExpression=WANTED)
    return page["Items"] if page.get("LastEvaluatedKey") is None else []


def keeps_the_last_page():
    for page in table.meta.client.get_paginator("scan").paginate(TableName="items"):
        items = page["Items"]
    return items


def never_sends_the_cursor():
    items = []
    while True:
        page = table.scan()
        items += page["Items"]
        if "LastEvaluatedKey" not in page:
            return items


def limit_before_filter():
    return table.scan(Limit=10, FilterExpression=WANTED)["Items"]


def counts(listing, sim):
    for id_ in "abc":
        add(id_)
    [caller] = sim.together(listing)
    assert not caller.confirmed or len(caller.result) == 3


def case(listing):
    return lambda sim: counts(listing, sim)


@pytest.mark.slow
@pytest.mark.parametrize("listing", [keeps_the_last_page, never_sends_the_cursor, limit_before_filter])
def test_what_chaos_confirms_fails(listing):
    assert plan_in(fails(case(listing), runs=6)) == "A1:short_pages1"


@pytest.mark.slow
def test_an_unread_page_is_advice():
    summary = passes(case(one_page), runs=6)
    assert f"test_short_pages.py:{one_page.__code__.co_firstlineno + 1} reads only one page" in summary


@pytest.mark.slow
def test_the_cursor_of_another_caller_does_not_count():
    def all_pages():
        list(table.meta.client.get_paginator("scan").paginate(TableName="items", Limit=1))

    def test(sim):
        add("a"), add("b")
        assert len(sim.together(one_page, all_pages)[0].result) == 2

    runner = Runner()
    runner.remembered = "A1:short_pages1"
    passes(test, runner, runs=1)


@pytest.mark.slow
def test_many_tolerated_errors_do_not_hide_the_advice():
    def fail(kind):
        raise kind

    def test(sim):
        counts(one_page, sim)
        kinds = ValueError, RuntimeError, EOFError, OSError, LookupError
        assert all(each.error for each in sim.together(*(partial(fail, kind) for kind in kinds)))

    assert "reads only one page" in passes(test, runs=8)


@pytest.mark.slow
def test_an_unread_page_does_not_excuse_another_fault():
    def test(sim):
        add("a"), add("b")
        sim.together(lambda: (one_page(), add()))
        assert read("counter")["n"] == 1

    runner = Runner()
    runner.remembered = "A1:short_pages1,A2:lost_answer"
    assert plan_in(fails(test, runner=runner, runs=1)) == "A2:lost_answer"


@pytest.mark.parametrize(
    "run", [partial(fails, faults=["short_pages"]), partial(fails, runner=Runner("A1:short_pages1"))]
)
def test_an_unread_page_fails_on_request(run):
    assert "SHORT PAGE" in run(case(one_page))


@pytest.mark.slow
def test_a_small_limit_stays_whole_if_the_code_looks_at_the_cursor():
    assert "short_pages" not in passes(
        lambda sim: counts(page_for_a_browser, sim), faults=["short_pages", "kill"], runs=6
    )
