"""What fails a simulated test, and what a pass says."""

import asyncio
import itertools
import threading
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from functools import cache, partial

import pytest
from boto3.dynamodb.conditions import Attr
from botocore.exceptions import ClientError

from testing.simulation.retries import ten_attempts
from testing.simulation.support import ITEMS, Runner, add, fails, passes, plan_in, read, table
from trinamo.base.release import RELEASE
from trinamo.testing import SimulationStopped, simulate
from trinamo.testing.simulation.plans import caller_name, read_replay


def one_put(sim):
    sim.together(partial(table.put_item, Item={"id": "a"}))


def test_a_pass_counts_its_runs_and_faults():
    calls = []
    summary = passes(lambda sim: calls.append(one_put(sim)), faults=["kill", "stale_reads"], runs=4)
    assert summary == (
        "passed 4 runs: one fault at each request, and 0 random runs; faults tried: kill 2; 3 successful writes"
    )
    assert len(calls) == 4


@pytest.mark.slow
def test_a_pass_says_that_the_sweep_was_cut_short():
    assert "passed 3 runs: the sweep is INCOMPLETE" in passes(one_put, runs=3)


@pytest.mark.slow
def test_random_runs_find_what_needs_several_faults_and_shrink_it():
    def work():
        for id_ in "abcd":
            add(id_, ten_attempts)

    def test(sim):
        sim.together(work)
        assert (read("b")["n"], read("d")["n"]) != (2, 2)

    report = fails(test, faults=["lost_answer", "delay"], runs=300)
    assert plan_in(report) == "A2:lost_answer,A5:lost_answer"


@pytest.mark.slow
def test_the_last_failure_comes_first_and_is_forgotten_after_a_pass():
    runner, calls = Runner(), []

    def test(sim):
        calls.append(sim.together(add))
        assert read("counter")["n"] == 1

    fails(test, runner=runner, faults=["lost_answer"])
    calls.clear()
    assert "the last failure was tried first" in fails(test, runner=runner, faults=["lost_answer"])
    assert len(calls) == 1
    passes(test, runner, faults=[], runs=2)
    assert runner.remembered is None


def fail():
    raise AssertionError("in the caller")


def fail_in_thread():
    threading.Thread(target=fail).start()
    time.sleep(1)


async def fail_in_task_group():
    async with asyncio.TaskGroup() as group:
        group.create_task(asyncio.to_thread(fail))


@pytest.mark.slow
@pytest.mark.parametrize("work", [fail, fail_in_thread, fail_in_task_group])
def test_an_assertion_in_a_caller_fails_even_a_test_that_reads_the_error(work):
    report = fails(lambda sim: [each.error for each in sim.together(add, work)])
    assert "An assertion has failed in caller B." in report


def test_pytest_fail_in_a_caller_fails_the_test():
    fails(lambda sim: sim.together(partial(pytest.fail, "no"))[0].error, pytest.fail.Exception)


@pytest.mark.slow
def test_an_unread_error_fails_the_undisturbed_run():
    report = fails(lambda sim: sim.together(lambda: 1 / 0)[0].result, ZeroDivisionError)
    assert "Caller A has raised this error, and the test does not read its .error." in report
    passes(lambda sim: sim.together(lambda: 1 / 0, add)[0].error, runs=2)


@pytest.mark.slow
def test_an_error_that_a_fault_has_caused_is_no_failure():
    assert "throttle 2" in passes(one_put, faults=["throttle"], runs=4)


@pytest.mark.slow
def test_a_missing_table_comes_with_a_hint():
    assert "try fixtures=True" in fails(one_put, ClientError, tables=[])


@pytest.mark.slow
def test_a_deadlock_names_the_waiting_line():
    def wait():
        threading.Event().wait()

    report = fails(lambda sim: sim.together(wait), SimulationStopped)
    assert report.startswith("deadlock")
    assert f"test_verdicts.py:{wait.__code__.co_firstlineno + 1}" in report


@pytest.mark.slow
def test_a_lock_that_never_expires_is_an_endless_run_with_a_short_timeline():
    def work():
        while True:
            try:
                table.put_item(Item={"id": "lock"}, ConditionExpression=Attr("id").not_exists())
                return table.delete_item(Key={"id": "lock"})
            except ClientError:
                time.sleep(5)

    report = fails(lambda sim: sim.together(work), SimulationStopped, faults=["lost_answer"])
    assert report.startswith("the run does not end")
    assert plan_in(report) == "A1:lost_answer"
    assert report.count("\n") < 15


def test_state_that_fails_the_second_run_is_named_as_such():
    results = []

    def test(sim):
        sim.together(lambda: results.append(1))
        assert len(results) == 1

    report = fails(test, SimulationStopped)
    assert "not deterministic" in report
    assert "The first passed, and the second failed with AssertionError" in report


@pytest.mark.slow
def test_state_that_a_fault_leaves_behind_is_not_reported_as_a_bug():
    working = []

    def work():
        assert not working
        working.append(1)
        add()
        working.pop()

    assert "not deterministic" in fails(lambda sim: sim.together(work), SimulationStopped, faults=["kill"])


def test_a_cache_that_would_make_later_runs_empty_is_named():
    once = cache(add)
    report = fails(lambda sim: sim.together(once), SimulationStopped)
    assert "Request 1 was first UpdateItem of A at " in report
    assert "and then not sent" in report


@pytest.mark.slow
def test_a_cached_description_and_a_counter_for_ids_do_no_harm():
    describe, ids = cache(partial(table.meta.client.describe_table, TableName="items")), itertools.count()
    passes(lambda sim: sim.together(lambda: (describe(), add(str(next(ids))))), runs=4)


@pytest.mark.parametrize(
    ("options", "message"),
    [
        ({"tables": ITEMS}, "tables of simulate must be a list"),
        ({"tables": None}, "tables of simulate must be a list"),
        ({"tables": ["missing.yaml"]}, "simulate: .*missing.yaml"),
        ({"tables": [{**ITEMS, "BillingMode": "FREE"}]}, "simulate: .*items"),
        ({"parameters": ["a"]}, "parameters of simulate must be a dict"),
        ({"faults": "kill"}, "faults of simulate must be a list"),
        ({"faults": ["stale"]}, "did you mean 'stale_reads'"),
        ({"faults": ["crash"]}, "needs nodes=3"),
        ({"runs": 0}, "runs of simulate must be a whole number"),
        ({"runs": True}, "runs of simulate must be a whole number"),
        ({"nodes": 2}, "nodes of simulate must be 1 or 3"),
        ({"hold_s": float("nan")}, "hold_s of simulate must be above 0"),
    ],
)
def test_a_bad_argument_is_one_line(options, message):
    with pytest.raises(ValueError, match=message) as raised:
        passes(one_put, **options)
    assert "\n" not in str(raised.value)


def generator(sim):
    yield


@pytest.mark.parametrize(
    ("decorated", "message"),
    [(lambda: 0, "named sim"), (generator, "generator"), (Runner, "methods of"), ([ITEMS], "only keywords")],
)
def test_only_a_test_function_can_be_decorated(decorated, message):
    with pytest.raises(TypeError, match=message):
        simulate(decorated)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("test", "message"),
    [
        (lambda sim: sim.together(), "at least one function"),
        (lambda sim: sim.together([add, add]), r"sim.together(*functions)"),
        (lambda sim: sim.together(asyncio.sleep(1)), "not a coroutine"),
        (lambda sim: sim.together(read), "use functools.partial"),
        (lambda sim: sim.together(lambda: sim.together(add)), "only the test function"),
    ],
)
def test_a_wrong_call_of_together_is_explained(test, message):
    assert message in fails(test, Exception)


@pytest.mark.parametrize(
    "token", ["undisturbed", f"B2:hold1,AA10:lost_answer,C:late1000,seed7@00ff12-{RELEASE}"]
)
def test_a_token_is_read_as_it_was_written(token):
    assert str(read_replay(token)) == token


@pytest.mark.parametrize("token", ["", "B0:hold", "b2:hold", "B2:hold,", "B2:nap", "seed-1", "B²:hold"])
def test_a_wrong_token_is_rejected(token):
    with pytest.raises(ValueError, match="is not a fault"):
        read_replay(token)


@pytest.mark.parametrize(("suffix", "release"), [("", "0.18.0 or earlier"), ("-7.1.0", "7.1.0")])
def test_a_token_of_another_release_gets_one_line_and_no_run(suffix, release):
    report = fails(lambda sim: pytest.fail("it has run"), ValueError, Runner(f"A1:kill@00ff12{suffix}"))
    assert report == (
        f"the token is from Trinamo {release}, and this is {RELEASE}: run the test without the token to get a new one"
    )


def test_callers_are_named_like_columns():
    assert [caller_name(each) for each in (0, 25, 26, 701, 702)] == ["A", "Z", "AA", "ZZ", "AAA"]


def catch_all(function):
    with suppress(Exception):
        function()


def wrap_error():
    try:
        fail()
    except Exception as error:
        raise RuntimeError("the handler has failed") from error


async def fail_async():
    fail()


async def gather_errors():
    await asyncio.gather(fail_async(), return_exceptions=True)


def fail_in_future():
    with ThreadPoolExecutor() as pool:
        pool.submit(lambda: pytest.fail("no"))


@pytest.mark.slow
@pytest.mark.parametrize(
    "work",
    [
        partial(catch_all, fail),
        partial(catch_all, lambda: unittest.TestCase().fail()),
        wrap_error,
        gather_errors,
        fail_in_future,
    ],
)
def test_an_assertion_fails_the_test_although_the_caller_catches_it(work):
    kinds = AssertionError, pytest.fail.Exception
    report = fails(lambda sim: [each.error for each in sim.together(add, work)], kinds, runs=1)
    assert "An assertion has failed in caller B, which has caught the error." in report


def test_an_assertion_that_is_caught_on_purpose_or_is_not_of_the_test_is_no_failure():
    application = {"__name__": "shop"}
    exec(compile("def check(): assert False", "/shop/rules.py", "exec"), application)

    def expect():
        with pytest.raises(AssertionError):
            fail()

    def clean_up():
        try:
            add()
        finally:
            fail()

    def test(sim):
        catch_all(fail)
        sim.together(clean_up, expect, partial(catch_all, application["check"]), lambda: AssertionError())

    assert "no request fits" not in passes(test, Runner("A1:kill"))


@pytest.mark.slow
def test_a_pass_says_that_no_caller_has_sent_a_request():
    summary = passes(lambda sim: sim.together(lambda: add), runs=3)
    assert summary.startswith("passed 3 runs: NO CALLER HAS SENT A REQUEST, so no fault was tried\n")


@pytest.mark.slow
def test_a_pass_names_the_errors_that_the_test_has_tolerated():
    def work():
        try:
            add()
        except ClientError as error:
            error.retry()

    def test(sim):
        assert not any(each.error and each.killed for each in sim.together(work, lambda: read("")))

    notices = passes(test, faults=["throttle"], runs=12).split("\n  ")[1:]
    assert [each.partition("Error: ")[0] for each in notices] == [
        "without faults, B raised Client",
        "with A1:throttle10, A raised Attribute",
    ]


def test_a_pass_names_a_thread_that_has_not_come_to_its_assertions():
    def check():
        time.sleep(5)
        fail()

    summary = passes(lambda sim: sim.together(add, threading.Thread(target=check).start), runs=1)
    assert "a thread of B at " in summary
    assert summary.endswith(f":{check.__code__.co_firstlineno + 1} sleeps")


@pytest.mark.slow
def test_an_error_in_a_thread_fails_the_undisturbed_run():
    report = fails(lambda sim: sim.together(threading.Thread(target=lambda: 1 / 0).start), ZeroDivisionError)
    assert "This error has ended a thread or task of A." in report


def test_a_caught_assertion_is_reported_instead_of_the_deadlock_that_it_causes():
    def test(sim):
        done = threading.Event()
        sim.together(partial(catch_all, lambda: (fail(), done.set())), done.wait)

    assert "which has caught the error" in fails(test)


def submitter(filename):
    """Return a caller that submits None as a job, as python-dynamodb-lock does with a callback that was left out."""
    names = {"__name__": "locking" if filename != __file__ else __name__}
    exec(compile("def notify(pool): return pool.submit(None, 'stolen')", filename, "exec"), names)

    def work():
        add()
        with ThreadPoolExecutor() as pool:
            return names["notify"](pool)

    return work


def test_a_job_that_is_not_callable_fails_in_its_future_and_not_in_submit():
    def test(sim):
        (caller,) = sim.together(submitter(__file__))
        assert str(caller.result.exception()) == "'NoneType' object is not callable"

    passes(test, runner=Runner("undisturbed"))


def test_an_unread_job_that_is_not_callable_fails_the_test_only_if_the_project_has_submitted_it():
    passes(lambda sim: sim.together(submitter("/site-packages/locking.py")), runner=Runner("undisturbed"))
    report = fails(lambda sim: sim.together(submitter(__file__)), TypeError, Runner("undisturbed"))
    assert "This error is in a future of A, and nothing reads its result." in report
