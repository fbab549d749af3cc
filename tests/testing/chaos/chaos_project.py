"""A user's project for `test_chaos.py`. A test that must have a finding has the behaviour in its name, and the line has it in a comment."""

APP = """
import _thread, asyncio, os, queue, time
from contextlib import suppress
from time import sleep

import boto3
from aiobotocore.session import get_session
from boto3.dynamodb.conditions import Attr, Key
from pynamodb.attributes import NumberAttribute, UnicodeAttribute, VersionAttribute
from pynamodb.models import Model

from trinamo.client import Key as OwnKey

db = boto3.resource("dynamodb")
client, rows = db.meta.client, db.Table("rows")
errors = client.exceptions
session = get_session()
GROUP = Key("id").eq("a")


class Row(Model):
    class Meta:
        table_name = "rows"

    id = UnicodeAttribute(hash_key=True)
    n = NumberAttribute(range_key=True)
    v = NumberAttribute(null=True)
    version = VersionAttribute()


def key(n):
    return {"id": "a", "n": n}


# Faulty code


def first_page():
    return rows.query(KeyConditionExpression=GROUP)["Items"]  # short_pages


def two_pages():
    page = rows.query(KeyConditionExpression=GROUP)  # short_pages
    if "LastEvaluatedKey" not in page:
        return page["Items"]
    rest = rows.query(KeyConditionExpression=GROUP, ExclusiveStartKey=page["LastEvaluatedKey"])
    return page["Items"] + rest["Items"]


async def first_page_with_aiobotocore():
    async with session.create_client("dynamodb") as aio:
        return (await aio.scan(TableName="rows"))["Items"]  # short_pages


async def add_with_aiobotocore():
    add = {"UpdateExpression": "ADD v :v", "ExpressionAttributeValues": {":v": {"N": "1"}}}
    async with session.create_client("dynamodb") as aio:
        await aio.update_item(TableName="rows", Key={"id": {"S": "a"}, "n": {"N": "0"}}, **add)  # lost_answer


async def first_page_with_our_client(own):
    return (await own.scan(TableName="rows"))["Items"]  # short_pages


def first_page_of_a_statement():
    return client.execute_statement(Statement='SELECT * FROM "rows"')["Items"]  # short_pages


def add_without_a_lock(amount):
    item = rows.get_item(Key=key(9)).get("Item", {"v": 0})
    rows.put_item(Item={**key(9), "v": item["v"] + amount})  # stale_reads


def revoke(n):
    rows.delete_item(Key=key(n))


def use(n):
    if "Item" in rows.get_item(Key=key(n)):  # stale_reads
        rows.put_item(Item={"id": "used", "n": n})


def note(event, notes):
    for record in event["Records"]:
        rows.put_item(Item={"id": "note", "n": next(notes)})  # duplicate_records


def without_a_start_key():
    found = []
    for _ in range(100):
        page = rows.query(KeyConditionExpression=GROUP)  # short_pages
        found += page["Items"]
        if "LastEvaluatedKey" not in page:
            return found
    os._exit(1)  # it would never end


def only_a_warning(numbers):
    writes = {"rows": [{"PutRequest": {"Item": key(n)}} for n in numbers]}
    if left := db.batch_write_item(RequestItems=writes)["UnprocessedItems"]:  # unprocessed_items
        print(left)
    return len(numbers)


def count_rows():
    count = len(first_page())
    add = {"UpdateExpression": "ADD v :v", "ExpressionAttributeValues": {":v": count}}
    return rows.update_item(Key=key(0), ReturnValues="ALL_NEW", **add)["Attributes"]["v"]  # lost_answer


# Correct code


def get(n):
    return rows.get_item(Key=key(n)).get("Item")


def put(n, **more):
    rows.put_item(Item={**key(n), **more})


def with_paginator():
    return client.get_paginator("scan").paginate(TableName="rows", FilterExpression=Attr("n").ne(1)).build_full_result()


def in_a_thread():
    "The worker belongs to no call, so only whole tests can be repeated."
    results = queue.Queue()
    _thread.start_new_thread(lambda: results.put(with_paginator()), ())
    return results.get()


def with_batch_writer(numbers):
    with rows.batch_writer() as batch:
        for n in numbers:
            batch.put_item(Item={**key(n), "text": "t" * 200})


def with_pynamodb(numbers):
    with Row.batch_write() as batch:
        for n in numbers:
            batch.save(Row("b", n))
    got = Row.batch_get([("b", n) for n in numbers], consistent_read=True)
    found = Row.query("b", filter_condition=Row.v.does_not_exist(), consistent_read=True)
    return sorted(row.n for row in got), [row.n for row in found], Row.count("b", consistent_read=True)


def versioned():
    row = Row("c", 0, v=0)
    row.save()
    row.update([Row.v.add(1)])
    return row.v


async def with_our_client(own, numbers):
    table = own.table("rows")
    await table.batch_put([{"id": "d", "n": n} for n in numbers])
    return [item["n"] async for item in table.query(OwnKey("id") == "d", consistent=True)]


def latest(count):
    return rows.query(KeyConditionExpression=GROUP, Limit=count, ScanIndexForward=False)["Items"]


def any_row():
    return rows.query(KeyConditionExpression=GROUP)["Items"][0]


def page_for_a_client(cursor=None):
    page = rows.query(KeyConditionExpression=GROUP, **({"ExclusiveStartKey": cursor} if cursor else {}))
    return page["Items"], page.get("LastEvaluatedKey")


def few():
    return rows.query(KeyConditionExpression=GROUP)["Items"]  # chaos: accept short_pages


def few_on_several_lines():
    return rows.query(
        KeyConditionExpression=GROUP,
    )["Items"]  # chaos: accept short_pages


def query(**parameters):
    return rows.query(**parameters)


def whole_answer():
    answer = query(KeyConditionExpression=GROUP)
    return answer


def show_and_mark(n):
    item = get(n)
    rows.put_item(Item={"id": "seen", "n": n})
    return item


def put_and_poll(n):
    put(n)
    while get(n) is None:
        sleep(3600)


def put_and_wait(n, clock):
    put(n)
    clock.advance(2)
    return get(n)


def add_with_a_lock(amount):
    while True:
        item = get(9) or {"v": 0}
        with suppress(errors.ConditionalCheckFailedException):
            unchanged = Attr("v").eq(item["v"]) | Attr("v").not_exists()
            # chaos: accept lost_answer
            return rows.put_item(Item={**key(9), "v": item["v"] + amount}, ConditionExpression=unchanged)


def work():
    for job in rows.get_item(Key=key(7)), rows.get_item(Key=key(8)):
        if "Item" in job:
            rows.put_item(Item={"id": "done", "n": job["Item"]["n"]})


def store_a_report():
    found = rows.query(IndexName="by-v", KeyConditionExpression=Key("v").eq(1), Limit=50)
    rows.put_item(Item={"id": "report", "n": found["Count"]})
    return found["Count"]


def put_and_get_elsewhere(n):
    put(n)
    return boto3.resource("dynamodb", region_name="eu-west-1").Table("rows").get_item(Key=key(n))["Item"]


def all_or_error(numbers):
    if db.batch_write_item(RequestItems={"rows": [{"PutRequest": {"Item": key(n)}} for n in numbers]})["UnprocessedItems"]:
        raise TimeoutError("try again")


def in_chunks(*chunks):
    left = []
    for numbers in chunks:
        answer = db.batch_write_item(RequestItems={"rows": [{"PutRequest": {"Item": key(n)}} for n in numbers]})
        for write in answer["UnprocessedItems"].get("rows", ()):
            left.append(write)
    return left


class Importer:
    def all_or_error(self, *chunks):
        '''A text at the margin:
it cannot be dedented.'''
        is_whole = True
        for numbers in chunks:
            writes = {"rows": [{"PutRequest": {"Item": key(n)}} for n in numbers]}
            is_whole &= not db.batch_write_item(RequestItems=writes)["UnprocessedItems"]
        if not is_whole:
            raise TimeoutError("try again")


def with_back_off(numbers):
    left = {"rows": [{"PutRequest": {"Item": key(n)}} for n in numbers]}
    while left := db.batch_write_item(RequestItems=left)["UnprocessedItems"]:
        time.sleep(3600)


async def with_async_back_off(own):
    left = {"rows": [{"PutRequest": {"Item": {"id": {"S": "e"}, "n": {"N": n}}}} for n in "12"]}
    while left := (await own.batch_write_item(RequestItems=left))["UnprocessedItems"]:
        await asyncio.sleep(3600)


def claim(n):
    new = {"TableName": "rows", "Item": key(n), "ConditionExpression": "attribute_not_exists(id)"}
    client.transact_write_items(TransactItems=[{"Put": new}, {"Put": {"TableName": "rows", "Item": key(n + 1)}}])


def get_with(given):
    return given.get_item(TableName="rows", Key={"id": {"S": "a"}, "n": {"N": "0"}})
"""

CONFTEST = """
from types import SimpleNamespace

import pytest

import app

ROWS = {
    "TableName": "rows",
    "AttributeDefinitions": [{"AttributeName": name, "AttributeType": kind} for name, kind in (("id", "S"), "nN")],
    "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}, {"AttributeName": "n", "KeyType": "RANGE"}],
    "BillingMode": "PAY_PER_REQUEST",
    "StreamSpecification": {"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"},
}
INDEXED = {
    "AttributeDefinitions": [*ROWS["AttributeDefinitions"], {"AttributeName": "v", "AttributeType": "N"}],
    "GlobalSecondaryIndexes": [
        {"IndexName": "by-v", "KeySchema": [{"AttributeName": "v", "KeyType": "HASH"}], "Projection": {"ProjectionType": "ALL"}}
    ],
}


class TimeoutHooks:
    "Those of pytest-timeout."

    @pytest.hookspec(firstresult=True)
    def pytest_timeout_set_timer(item, settings): ...

    @pytest.hookspec(firstresult=True)
    def pytest_timeout_cancel_timer(item): ...


def pytest_addhooks(pluginmanager):
    if not pluginmanager.has_plugin("timeout"):
        pluginmanager.add_hookspecs(TimeoutHooks)


@pytest.hookimpl(wrapper=True)
def pytest_runtest_protocol(item):
    if item.name == "test_only_the_ordinary_run_has_a_timeout":
        item.config.hook.pytest_timeout_set_timer(item=item, settings=SimpleNamespace(func_only=False))
    return (yield)


def pytest_timeout_set_timer(item):
    item.timers = getattr(item, "timers", 0) + 1
    return True


def fill(**more):
    app.client.create_table(**ROWS | more)
    app.with_batch_writer(range(4))
    assert len(app.first_page()) == 4


@pytest.fixture
def rows(dynamodb_url):
    fill()
    yield app.rows
"""

FAULTY = """
import asyncio, itertools, unittest

import pytest
import pytest_trio

import app
from conftest import ROWS, fill
from trinamo.testing import mock_dynamodb


def test_short_pages_beyond_the_second(rows):
    assert len(app.two_pages()) == 4


def test_short_pages_in_a_loop_that_would_never_end(rows):
    assert len(app.without_a_start_key()) == 4


def test_unprocessed_items_that_are_only_logged(rows):
    assert app.only_a_warning([7, 8]) == 2
    assert rows.scan()["Count"] == 6


def test_short_pages_of_a_statement(rows):
    assert len(app.first_page_of_a_statement()) == 4


def test_short_pages_with_aiobotocore(rows):
    assert len(asyncio.run(app.first_page_with_aiobotocore())) == 4


def test_lost_answer_with_aiobotocore(rows):
    asyncio.run(app.add_with_aiobotocore())
    assert rows.get_item(Key=app.key(0))["Item"]["v"] == 1


@pytest_trio.trio_fixture
async def arranged(rows, dynamodb):
    assert len(await app.first_page_with_our_client(dynamodb)) == 4


@pytest.mark.trio
async def test_short_pages_under_trio(arranged, dynamodb):
    assert len(await app.first_page_with_our_client(dynamodb)) == 4


def test_stale_reads_behind_a_read_that_does_no_harm(rows):
    app.add_without_a_lock(1)
    assert app.get(9)["v"] == 1
    app.add_without_a_lock(2)
    assert app.get(9)["v"] == 3


def test_stale_reads_in_a_call_that_should_not_write(rows):
    app.revoke(1)
    app.use(1)
    assert rows.scan()["Count"] == 3


def test_duplicate_records_behind_a_wrapper(rows, dynamodb_cluster):
    notes = itertools.count()
    filters = [{"dynamodb": {"Keys": {"id": {"S": ["a"]}}}}]
    dynamodb_cluster.trigger("rows", lambda event: app.note(event, notes), filters=filters).caught_up()
    assert rows.scan()["Count"] == 8


def test_lost_answer_among_many_behaviours(rows):
    app.with_batch_writer([7, 8])
    assert app.get(7)
    assert len(app.with_paginator()["Items"]) == 5
    asyncio.run(app.add_with_aiobotocore())
    assert app.get(0)["v"] == 1


def test_short_pages_in_a_subtest(rows, subtests):
    with subtests.test():
        assert len(app.first_page()) == 4


def test_short_pages_in_a_block():
    with mock_dynamodb():
        app.client.create_table(**ROWS)
        app.with_batch_writer(range(2))
        assert len(app.first_page()) == 2


def test_lost_answer_behind_a_bug_that_is_known(rows):
    assert app.count_rows() == 4


@mock_dynamodb
class Unittest(unittest.TestCase):
    def setUp(self):
        assert not hasattr(self, "used")
        self.used = True
        fill()

    def test_short_pages_in_unittest(self):
        self.assertEqual(len(app.first_page()), 4)


@pytest.mark.dynamodb
class AsyncUnittest(unittest.IsolatedAsyncioTestCase):
    async def asyncSetUp(self):
        fill()

    async def test_short_pages_in_async_unittest(self):
        self.assertEqual(len(await app.first_page_with_aiobotocore()), 4)


class TestClass:
    def test_short_pages_in_a_class(self, rows):
        assert not vars(self)
        self.used = True
        assert len(app.first_page()) == 4
"""

CORRECT = """
import asyncio, itertools

import boto3
import pytest
from botocore.config import Config

import app
from conftest import INDEXED, fill


def test_a_paginator(rows):
    assert [item["n"] for item in app.with_paginator()["Items"]] == [0, 2, 3]


def test_a_batch_writer(rows):
    app.with_batch_writer(range(60))
    assert rows.scan()["Count"] == 60


def test_pynamodb(rows):
    assert app.with_pynamodb(range(30)) == ([*range(30)], [*range(30)], 30)
    assert app.versioned() == 1


@pytest.mark.trio
async def test_our_client(rows, dynamodb):
    assert await app.with_our_client(dynamodb, range(5)) == [*range(5)]


def test_reads_that_need_one_page(rows):
    assert len(app.latest(3)) == 3
    assert app.any_row()["n"] == 0


def test_a_cursor_for_the_caller(rows):
    assert len(app.page_for_a_client()[0]) == 4
    assert len(app.page_for_a_client(app.key(0))[0]) == 3


def test_a_line_accepts(rows):
    assert len(app.few()) == 4
    assert len(app.few_on_several_lines()) == 4


def test_the_whole_answer_for_the_caller(rows):
    assert app.whole_answer()["Count"] == 4


def test_unprocessed_items_for_the_caller(rows):
    assert app.in_chunks([7, 8], [9, 10]) == []


def test_an_honest_error_after_all_chunks(rows):
    app.Importer().all_or_error([7, 8], [9, 10])


def test_a_write_that_does_not_depend_on_the_read(rows):
    app.put(7)
    assert app.show_and_mark(7)


def test_a_budget(rows, dynamodb_cluster):
    with dynamodb_cluster.usage() as used:
        app.with_paginator()
    assert used.requests == 1


def test_a_library_that_is_installed_in_a_folder_of_the_project(rows, monkeypatch):
    monkeypatch.syspath_prepend("vendor")
    import mapper

    assert len(mapper.items(rows)) == 4


def test_only_the_ordinary_run_has_a_timeout(rows, request):
    app.in_a_thread()
    assert request.node.timers == 1


@pytest.mark.dynamodb_chaos(accept=["short_pages"])
def test_a_mark_accepts(rows):
    assert len(app.first_page()) == 4


@pytest.mark.dynamodb_chaos(exempt=True)
def test_a_mark_exempts(rows):
    assert len(app.first_page()) == 4


def test_what_one_call_writes_another_shows(rows):
    app.put(7)
    assert app.get(7)
    app.revoke(7)
    assert not app.get(7)


def test_code_that_polls_or_waits(rows, dynamodb_cluster):
    app.put_and_poll(7)
    assert app.put_and_wait(8, dynamodb_cluster.clock)


def test_optimistic_locking(rows):
    app.add_with_a_lock(1)
    app.add_with_a_lock(2)
    assert rows.get_item(Key=app.key(9))["Item"]["v"] == 3


def test_a_worker_may_leave_a_job_for_the_next_time(rows):
    app.put(7)
    app.put(8)
    app.work()
    assert rows.scan()["Count"] == 8


@pytest.fixture
def indexed(dynamodb_url):
    fill(**INDEXED)


def test_a_report_from_an_index(indexed):
    app.put(7, v=1)
    assert app.store_a_report() == 1


def test_a_table_that_is_not_global(rows):
    assert app.put_and_get_elsewhere(7)


def test_an_honest_error(rows):
    app.all_or_error([7, 8])


def test_a_subtest_that_is_excused(rows, subtests):
    with subtests.test():
        app.all_or_error([7, 8])


def test_back_off_takes_no_time(rows, dynamodb):
    app.with_back_off([7, 8])
    asyncio.run(app.with_async_back_off(dynamodb))


def test_a_transaction_that_claims_keys(rows):
    app.claim(7)


def test_retries_that_the_test_has_turned_off(rows):
    assert app.get_with(boto3.client("dynamodb", config=Config(retries={"max_attempts": 0})))


def test_a_function_that_only_collects_records(rows, dynamodb_cluster):
    records = []
    dynamodb_cluster.trigger("rows", lambda event: records.extend(event["Records"])).caught_up()
    assert len(records) == 4


def test_faults_of_its_own(rows, dynamodb_faults):
    fault = dynamodb_faults.throttle(count=1)
    assert len(app.first_page()) == 4
    assert fault.fired == 1


def runs_of(name, passes, accept):
    "Of the tests with one path and the same behaviors, only two would run again."
    return pytest.param(passes, id=name, marks=pytest.mark.dynamodb_chaos(accept=accept))


@pytest.mark.parametrize(
    "passes",
    [runs_of("once", {0}, "race"), runs_of("alternately", {0, 1, 3, 5}, "race"), runs_of("at_times", {0, 1, 2, 4}, [])],
)
def test_that_is_not_repeatable(rows, passes, request, runs={}):
    app.in_a_thread()
    assert next(runs.setdefault(request.node.name, itertools.count())) in passes


@pytest.fixture
def checked(rows):
    yield
    assert rows.scan()["Count"] == 6


def test_only_the_first_teardown_counts(checked):
    app.all_or_error([7, 8])
"""

FILES = {
    "app.py": APP,
    "conftest.py": CONFTEST,
    "test_faulty.py": FAULTY,
    "test_correct.py": CORRECT,
    "vendor/mapper/__init__.py": "def items(table): return table.scan()['Items']",
    "vendor/mapper-1.dist-info/RECORD": "mapper/__init__.py,,\n",
}
