"""Chaos repeats single calls, and so finds races, stale data and retries that no assertion shows."""

import re

import pytest

from testing.chaos.calls_project import FILES
from testing.chaos.chaos_runs import run
from testing.fresh_project import write

pytestmark = pytest.mark.slow


@pytest.fixture(
    scope="module", params=["0", pytest.param("2", marks=pytest.mark.soak)], ids=["alone", "xdist"]
)
def hotel(tmp_path_factory, request):
    """Sleeps of an hour in it would end the run, unless they are skipped."""
    folder = tmp_path_factory.mktemp("calls")
    write(folder, FILES)
    return run(folder, "--dynamodb-chaos", "-W", "ignore", "-n", request.param, "--dist", "loadfile")


def test_exactly_the_marked_lines_are_reported_with_their_kind_and_level(hotel):
    marked = re.findall(r"^(.*  # ([\w-]+\??))$", FILES["store.py"], re.MULTILINE)
    found = [(each.code, each.kinds[0] + "?" * (not each.confirmed)) for each in hotel.findings]
    assert sorted(found) == sorted(marked), hotel.output


def test_only_tests_with_a_confirmed_finding_fail_and_each_test_is_reported_once(hotel):
    assert hotel.failed <= {test for each in hotel.findings if each.confirmed for test in each.tests}
    assert "test_a_limit" in hotel.failed
    assert "test_no_extra_run_comes_before_an_ordinary_one" in set(hotel.tests) - hotel.failed
    assert len(hotel.tests) == len(set(hotel.tests))


def test_a_race_shows_both_callers_and_the_state(hotel):
    text = next(each.text for each in hotel.findings if each.function == "count_a_stay")
    assert len(re.findall(r"GetItem at store.py:\d+ *(?:\||$)", text, re.MULTILINE)) == 2
    assert re.search(r"expected: +A returns 3\s+B returns 2\s+hotel: .*'stays': 3", text)
    assert re.search(r"actual: +A returns 2\s+B returns 2\s+hotel: .*'stays': 2", text)


ONCE = """
import boto3, pytest, store
from conftest import HOTEL

runs = (each for each in range(99))  # chaos cannot restore a generator


@pytest.mark.parametrize("number", range(3))
def test_it(number, dynamodb_url):
    assert next(runs) < 3
    boto3.resource("dynamodb").create_table(**HOTEL)
    store.get("ann")
"""


def test_a_test_is_not_counted_as_examined_if_those_with_the_same_path_could_not_run_again(tmp_path):
    write(
        tmp_path, {"conftest.py": FILES["conftest.py"], "store.py": FILES["store.py"], "test_once.py": ONCE}
    )
    done = run(tmp_path, "--dynamodb-chaos", "-W", "ignore")
    assert not done.failed
    assert "examined no test" in done.output
