"""Chaos finds bugs behind spies and editing wrappers, and blames no code for what a wrapper does."""

import sys

import pytest

from testing.chaos.chaos_runs import installed, run
from testing.chaos.test_second_pass import PLUGINS
from testing.fresh_project import python_run, write

pytestmark = pytest.mark.slow

SPIES = {
    "in_list": "seen.append(real(**request)); return seen[-1]",
    "in_attribute": "spy.last = real(**request); return spy.last",
    "copied": "r = real(**request); return copy.deepcopy(r)",
    "branches": "if request: r = real(**request); return r\n        return real(**request)",
    "fails_on_purpose": "r = real(**request)\n        if 'ConsistentRead' in request: raise TimeoutError\n        return r",
    "catches": "r = real(**request)\n        with suppress(KeyError): seen.append(r['Item'])\n        return r",
}
EDITORS = {
    "edits": "r = real(**request); r.get('Item', {}).pop('time', None); return r",
    "replaces": "return {**real(**request), 'Extra': 1}",
}
FRAGILE = {
    "reads_item": "r = real(**request); seen.append(r['Item']); return r",
    "expects_one_read": "assert 'ConsistentRead' not in request; return real(**request)",
    "makes_up_item": "r = real(**request); r.setdefault('Item', {})['time'] = 1; return r",
}
MISSES_ITS_WRITE = """
def NAME(table):
    try:
        table.get_item(Key={"id": "poll"}, ConsistentRead=True)
    except TimeoutError:
        pass
    table.put_item(Item={"id": "new", "votes": 1})
    return table.get_item(Key={"id": "new"})["Item"]["votes"]
"""
LOSES_A_VOTE = """
def NAME(table):
    poll = table.get_item(Key={"id": "poll"}, ConsistentRead=True)["Item"]
    table.put_item(Item=poll | {"votes": poll["votes"] + 1})
"""
CORRECT = """
def NAME(table):
    table.put_item(Item={"id": "new", "votes": 1})
    try:
        item = table.get_item(Key={"id": "new"}).get("Item")
        item = item or table.get_item(Key={"id": "new"}, ConsistentRead=True)["Item"]
    except Exception:
        return {"statusCode": 500}
    return item["votes"]
"""
SUITE = """
import copy
from contextlib import suppress
from functools import partial
import boto3, pytest, trio, trio.testing
import app, tables

pytestmark = pytest.mark.dynamodb(tables=[tables.table("polls")])

@pytest.fixture
def table():
    table = boto3.resource("dynamodb").Table("polls")
    table.put_item(Item={"id": "poll", "votes": 1})
    return table
"""
TEST = """
def test_{name}(table):
    seen = []
    def spy(real, **request):
        {body}
    table.get_item = partial(spy, table.get_item)
    if {wraps_put}:
        table.put_item = partial(spy, table.put_item)
    assert {call} in (1, None)
"""


@pytest.fixture(scope="module")
def polls(tmp_path_factory):
    # Chaos examines a coroutine under a clock of the test by running its whole test again.
    app = CORRECT.replace("def NAME", "async def rerun")
    suite = SUITE + TEST.format(
        name="rerun",
        body=FRAGILE["reads_item"],
        call="trio.run(app.rerun, table, clock=trio.testing.MockClock())",
        wraps_put=False,
    )
    for wrappers, function in (SPIES, MISSES_ITS_WRITE), (EDITORS, LOSES_A_VOTE), (FRAGILE, CORRECT):
        for name, body in wrappers.items():
            app += function.replace("NAME", name)
            suite += TEST.format(name=name, body=body, call=f"app.{name}(table)", wraps_put=name in EDITORS)
    write(folder := tmp_path_factory.mktemp("spies"), {"app.py": app, "test_polls.py": suite})
    return run(folder, "--dynamodb-chaos-only=race,stale_reads")


@pytest.mark.parametrize("function", [*SPIES, *EDITORS])
def test_a_bug_behind_a_wrapper_is_confirmed(polls, function):
    found = [each.kinds[0] for each in polls.findings if each.function == function and each.confirmed]
    assert found == ["stale_reads" if function in SPIES else "race"], polls.output


@pytest.mark.parametrize("function", [*FRAGILE, "rerun"])
def test_correct_code_behind_a_fragile_wrapper_has_no_finding(polls, function):
    assert not polls.of(f"test_{function}"), polls.output
    assert f"test_{function}" not in polls.failed


def test_the_summary_lists_what_wrappers_have_cost(polls):
    assert "did not finish 3 checks: a test's wrapper fails" in polls.output, polls.output
    assert polls.output.count("stale reads, pages and batches behind test_polls.py:") == 3, polls.output


def test_a_rerun_of_the_whole_command_sees_the_error_of_a_wrapper(polls):
    chaos = "trinamo.cli.main", "run", "--chaos", "-v", "--chaos-only=stale_reads"
    output = python_run(polls.folder, "-m", *chaos, "--", sys.executable, "-m", "pytest", "-ktest_rerun")
    assert "did not examine 1 request site: a test's wrapper fails" in output, output
    assert "no verdict" in output, output
    assert "error:" not in output, output


@pytest.mark.soak_cases("True")
@pytest.mark.network
@pytest.mark.parametrize("is_whole_command", [False, True])
def test_the_tracer_of_coverage_hides_no_error_of_a_wrapper(polls, cache, monkeypatch, is_whole_command):
    monkeypatch.setenv("PYTHONPATH", str(installed(cache, "plugins", PLUGINS)))
    monkeypatch.setenv("COVERAGE_CORE", "ctrace")
    command = "-m", "pytest", "-ktest_rerun", "--cov=app"
    if is_whole_command:
        chaos = "trinamo.cli.main", "run", "--chaos", "-v", "--chaos-only=stale_reads"
        output = python_run(polls.folder, "-m", *chaos, "--", sys.executable, *command)
    else:
        output = python_run(polls.folder, *command, "-v", "--dynamodb-chaos-only=stale_reads")
    assert "app.py  " in output, output  # the report of coverage
    assert "a test's wrapper fails" in output, output
    assert "error:" not in output, output


def test_a_wrapper_that_hides_a_retrys_token_causes_no_finding(tmp_path):
    app = """
import uuid
from boto3.dynamodb.conditions import Attr

def vote(table):
    token = str(uuid.uuid4())
    for _ in range(3):
        poll = table.get_item(Key={"id": "poll"}, ConsistentRead=True)["Item"]
        if poll.get("time") == token:
            return
        try:
            table.put_item(Item=poll | {"votes": poll["votes"] + 1, "time": token}, ConditionExpression=Attr("votes").eq(poll["votes"]))
            return
        except table.meta.client.exceptions.ConditionalCheckFailedException:
            pass
"""
    test = TEST.format(name="it", body=EDITORS["edits"], call="app.vote(table)", wraps_put=True)
    write(tmp_path, {"app.py": app, "test_polls.py": SUITE + test})
    result = run(tmp_path, "--dynamodb-chaos-only=lost_answer")
    assert not result.findings, result.output
    assert "lost responses, stale reads, pages and batches behind" in result.output
