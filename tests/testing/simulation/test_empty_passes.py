"""A test does not pass if its callers have crashed unnoticed, or if all their requests were rejected."""

import asyncio
import os
import runpy
import threading
import time
from concurrent.futures import FIRST_EXCEPTION, ThreadPoolExecutor, wait
from contextlib import suppress
from functools import partial

import pytest
from botocore.exceptions import ClientError

from testing.simulation.support import Runner, add, fails, passes, plan_in, read, table
from trinamo.testing import SimulationStopped

client = table.meta.client


def count():
    add()
    return table.get_item(Key={"id": "counter"}).get("Item")["n"]


def in_thread():
    thread = threading.Thread(target=count)
    thread.start()
    thread.join()


def in_pool(work=count):
    with ThreadPoolExecutor() as pool:
        future = pool.submit(work)
    wait([future], return_when=FIRST_EXCEPTION)
    return future


async def in_task():
    return await asyncio.wait([asyncio.create_task(asyncio.to_thread(count))])


async def in_task_group():
    async with asyncio.TaskGroup() as group:
        group.create_task(asyncio.to_thread(count))


@pytest.mark.slow
@pytest.mark.parametrize("work", [count, in_thread, in_pool, in_task, in_task_group])
def test_an_unread_programming_error_fails_a_run_with_faults(work):
    report = fails(
        lambda sim: sim.together(work), (TypeError, ExceptionGroup), faults=["stale_reads"], runs=4
    )
    assert plan_in(report) == "A2:stale_reads1"


def map_twice():
    with ThreadPoolExecutor() as pool, suppress(KeyError):
        list(pool.map(lambda id_: table.get_item(Key={"id": id_})["Item"], "ab"))


@pytest.mark.slow
@pytest.mark.parametrize(
    "test",
    [
        lambda sim: sim.together(count)[0].error,
        lambda sim: sim.together(in_pool)[0].result.exception(),
        lambda sim: sim.together(lambda: in_pool().result())[0].error,
        lambda sim: sim.together(map_twice),
    ],
)
def test_a_programming_error_that_is_read_is_no_failure(test):
    passes(test, Runner("A2:stale_reads1"))


def test_another_error_in_an_unread_future_is_named():
    summary = passes(lambda sim: sim.together(add, partial(in_pool, partial(int, "x"))), runs=1)
    assert "without faults, a future of B raised ValueError" in summary


def status_of(request):
    try:
        request()
    except ClientError as error:
        return error.response["Error"]["Code"]
    return "ok"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("request_", "text"),
    [
        (partial(client.scan, TableName="other"), "Scan on the table other, with ResourceNotFoundException"),
        (
            partial(table.put_item, Item={"id": 1}),
            "PutItem on the table items, with ValidationException: One",
        ),
        (
            partial(
                client.transact_write_items,
                TransactItems=[{"Put": {"TableName": "items", "Item": {"id": 1}}}],
            ),
            "with Validation",
        ),
        (
            partial(
                client.batch_execute_statement, Statements=[{"Statement": "DELETE FROM other WHERE id = 'a'"}]
            ),
            "with ResourceNotFound",
        ),
    ],
)
def test_a_test_fails_if_all_requests_of_its_callers_are_rejected(request_, text):
    def test(sim):
        add()
        sim.together(partial(status_of, request_), client.list_tables)

    report = fails(test, SimulationStopped, runs=1)
    assert report.startswith("nothing was tested")
    assert text in report


def reads_the_error(sim):
    assert sim.together(partial(read, ""))[0].error


def checks_the_code(sim):
    assert sim.together(partial(status_of, partial(read, "")))[0].result == "ValidationException"


def expects_an_error(sim):
    def work():
        with pytest.raises(ClientError):
            read("")

    sim.together(work)


def has_a_valid_request(sim):
    sim.together(partial(status_of, partial(read, "")), partial(read, "a"))


@pytest.mark.slow
@pytest.mark.parametrize("test", [reads_the_error, checks_the_code, expects_an_error, has_a_valid_request])
def test_a_test_may_be_about_rejected_requests(test):
    assert "; 0 successful writes" in passes(test, runs=1)


@pytest.mark.slow
def test_a_pass_without_a_write_says_so_in_a_line_of_its_own():
    assert "\n  no caller has written" in passes(
        lambda sim: (add(), sim.together(partial(read, "a"))), runs=3
    )
    assert "no caller has written" not in passes(lambda sim: sim.together(add), runs=3)


def misspelled():
    return table.put(Item={"id": "a"})


def test_a_test_fails_if_all_callers_die_of_a_mistake_that_it_does_not_name():
    def test(sim):
        """AttributeErrors are not expected."""
        assert all(each.error for each in sim.together(misspelled, misspelled))  # not even AttributeError

    assert "every caller has died of a programming error" in fails(test, AttributeError)


def test_one_caller_may_die_of_a_mistake_that_the_test_reads():
    passes(lambda sim: sim.together(misspelled, add)[0].error, runs=1)


def test_a_test_may_be_about_a_mistake():
    def test(sim):
        assert all(isinstance(each.error, AttributeError) for each in sim.together(misspelled, misspelled))

    passes(test, runs=1)


def raises_on_purpose(item):
    if item is None:
        raise KeyError("counter")


def raises_again(item):
    try:
        return item["n"]
    except TypeError:
        add("log")
        raise


def after_a_stale_read(use):
    def work():
        add()
        use(table.get_item(Key={"id": "counter"}).get("Item"))

    return lambda sim: sim.together(work)


@pytest.mark.slow
def test_a_raise_of_the_project_is_no_programming_error():
    assert "A raised KeyError" in passes(
        after_a_stale_read(raises_on_purpose), faults=["stale_reads"], runs=4
    )


@pytest.mark.slow
@pytest.mark.parametrize("use", [raises_again, lambda item: item or os.environ["NO SUCH VARIABLE"]])
def test_a_mistake_that_is_raised_again_or_by_python_stays_one(use):
    fails(after_a_stale_read(use), (TypeError, KeyError), runner=Runner("A2:stale_reads1"))


SETTINGS = """
def settings(client):
    try:
        return client.scan(TableName="settings")["Items"]
    except client.exceptions.ResourceNotFoundException:
        return []
"""


def test_the_code_under_test_may_handle_a_missing_table(tmp_path):
    (tmp_path / "shop.py").write_text(SETTINGS, encoding="utf-8")
    settings = runpy.run_path(str(tmp_path / "shop.py"))["settings"]
    passes(lambda sim: sim.together(partial(settings, client)), runs=1)


@pytest.mark.slow
def test_a_handler_of_any_error_does_not_expect_a_missing_table():
    def test(sim):
        status_of(partial(client.delete_table, TableName="other"))
        sim.together(partial(status_of, partial(client.scan, TableName="other")))

    assert 'expects=["ResourceNotFoundException"]' in fails(test, SimulationStopped, runs=1)


def test_a_docstring_may_name_the_expected_code():
    def test(sim):
        """The handler survives a ResourceNotFoundException."""
        sim.together(partial(status_of, partial(client.scan, TableName="other")))

    passes(test, runs=1)


def test_a_test_may_delete_the_table():
    passes(lambda sim: (table.delete(), time.sleep(5), sim.together(partial(status_of, add))), runs=1)
