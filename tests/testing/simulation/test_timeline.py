"""A row of the timeline shows the fault, the status, the key and what changes, however long its item is."""

import time
from types import SimpleNamespace

import flask
import freezegun
import httpx
import pytest
import time_machine

from testing.simulation.support import Runner, add, fails, passes, read, table

PADDING = {f"field{number}": "x" * 30 for number in range(12)}


def timeline(*callers, item=None, token="undisturbed"):
    def test(sim):
        table.put_item(Item={**PADDING, **(item or {}), "id": "lamp"})
        sim.together(*callers)
        raise AssertionError("shows the timeline")

    return fails(test, runner=Runner(token))


def test_the_fault_comes_before_the_item():
    assert "UpdateItem THE RESPONSE IS LOST  updates {'id': 'counter'}" in timeline(
        add, token="A1:lost_answer"
    )


def test_a_placeholder_is_no_keyword():
    def tag():
        table.update_item(
            Key={"id": "lamp"},
            UpdateExpression="ADD #set :one",
            ExpressionAttributeNames={"#set": "tags"},
            ExpressionAttributeValues={":one": 1},
        )

    assert "ADD tags" in timeline(tag)


def test_the_key_and_the_changed_attributes_come_first():
    def sell():
        item = read("lamp")
        table.put_item(Item={**PADDING, "note": "y" * 300, "stock": item["stock"] - 1, "id": "lamp"})

    report = timeline(sell, item={"stock": 5})
    assert "GetItem reads {'id': 'lamp', 'stock': 5, " in report
    assert "PutItem puts {'id': 'lamp', 'stock': 4, 'note': 'yyy" in report


@pytest.mark.slow
def test_a_change_shows_in_an_update_in_a_map_and_in_each_part_of_a_transaction():
    def sell():
        values = {f":{name}": value for name, value in PADDING.items()}
        actions = [*(f"{name} = :{name}" for name in PADDING), "sold = if_not_exists(sold, :n)"]
        table.update_item(
            Key={"id": "lamp"},
            UpdateExpression=f"SET {', '.join(actions)} REMOVE offer",
            ExpressionAttributeValues={**values, ":n": 1},
        )
        items = {**PADDING, "id": "order"}, {**PADDING, "id": "lamp", "shelf": {**PADDING, "stock": 4}}
        table.meta.client.transact_write_items(
            TransactItems=[{"Put": {"TableName": "items", "Item": each}} for each in items]
        )

    report = timeline(sell, item={"shelf": {**PADDING, "stock": 5}})
    assert "updates {'id': 'lamp'} SET sold = if_not_exists(sold, 1), field0 = " in report
    assert "...; puts {'id': 'lamp', 'shelf': {'stock': 4, " in report


@pytest.mark.slow
@pytest.mark.parametrize(
    ("result", "text"),
    [
        (httpx.Response(409), "a Response with status 409"),
        ((flask.Response(status=200), 201), "a Response with status 200, 201"),
        ({"body": "x" * 300, "statusCode": 402}, "{'statusCode': 402, "),
        (SimpleNamespace(status=3), "a SimpleNamespace\n"),
    ],
)
def test_a_response_has_its_status(result, text):
    assert f"returns {text}" in timeline(lambda: result)


@pytest.mark.slow
@pytest.mark.parametrize("freeze", [freezegun.freeze_time, time_machine.travel])
def test_the_report_says_that_an_outer_freeze_does_not_hold(freeze):
    with freeze("2019-05-06"):
        assert "the clock is not frozen" in timeline(add)
        assert "the clock is not frozen" in passes(lambda sim: sim.together(add), runs=1)
    assert "frozen" not in timeline(add)


@pytest.mark.slow
def test_the_advised_inner_freeze_holds():
    def test(sim):
        with freezegun.freeze_time("2019-05-06"):
            assert sim.together(lambda: (add(), time.time())[1])[0].result == 1_557_100_800

    with freezegun.freeze_time("2019-05-06"):
        passes(test, Runner("A1:throttle3"))


def test_a_library_call_that_sends_several_operations_keeps_its_line():
    library = {"__name__": "locking", "table": table}
    source = "def acquire(): table.get_item(Key={'id': 'lock'}); table.put_item(Item={'id': 'lock'})"
    exec(compile(source, "/site-packages/locking.py", "exec"), library)

    def work():
        library["acquire"]()

    report = timeline(lambda: work())  # the lambda is the outer line, which says less
    for operation in ("GetItem", "PutItem"):
        assert f"test_timeline.py:{work.__code__.co_firstlineno + 1}  {operation}" in report


def test_a_helper_that_sends_several_operations_gives_way_to_its_callers():
    def send(method, **parameters):
        method(**parameters)

    def work():
        send(table.get_item, Key={"id": "lock"})
        send(table.put_item, Item={"id": "lock"})

    report = timeline(work)
    for offset, operation in enumerate(("GetItem", "PutItem"), 1):
        assert f"test_timeline.py:{work.__code__.co_firstlineno + offset}  {operation}" in report


@pytest.mark.parametrize("secret", ["sk-live-51Habc", "sk-live-" + "0123456789" * 20], ids=["short", "cut"])
def test_a_secret_of_the_environment_is_hidden(monkeypatch, secret):
    monkeypatch.setenv("PAYMENT_API_KEY", secret)

    def test(sim):
        sim.together(lambda: table.put_item(Item={"id": secret}))
        raise AssertionError

    report = fails(test)
    assert ("REDACTED" in report, "sk-live" in report) == (True, False), report
