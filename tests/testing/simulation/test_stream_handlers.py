"""`sim.trigger` calls a stream handler as Lambda does, with faults."""

import time
from contextlib import suppress
from functools import partial

import boto3
import pytest

from testing.simulation.support import ITEMS, NOWHERE, Runner, add, fails, passes, plan_in, read, table
from trinamo.testing import SimulationStopped, cluster_in_thread

STREAM = {"StreamEnabled": True, "StreamViewType": "NEW_AND_OLD_IMAGES"}
VOTES = {**ITEMS, "TableName": "votes", "StreamSpecification": STREAM}
votes = boto3.Session().resource("dynamodb", **NOWHERE).Table("votes")
passes, fails = partial(passes, tables=[ITEMS, VOTES]), partial(fails, tables=[ITEMS, VOTES])


def vote(*names):
    return lambda: [votes.put_item(Item={"id": name}) and None for name in names]


def ids(records):
    return "".join(each["dynamodb"]["Keys"]["id"]["S"] for each in records)


def count(event):
    for _ in event["Records"]:
        add()


def count_once(event, context):
    for record in event["Records"]:
        with suppress(table.meta.client.exceptions.ConditionalCheckFailedException):
            table.update_item(
                Key={"id": "counter"},
                UpdateExpression="ADD n :one, seen :ids",
                ConditionExpression="NOT contains(seen, :id)",
                ExpressionAttributeValues={":one": 1, ":ids": {record["eventID"]}, ":id": record["eventID"]},
            )


def election(handler):
    def test(sim):
        sim.trigger("votes", handler)
        sim.together(vote("a"), vote("b"))
        assert (read("counter") or {"n": 0})["n"] == votes.scan()["Count"]

    return test


@pytest.mark.parametrize("plan", ["A2:kill", "A2:throttle10"])
def test_a_batch_comes_again_after_a_kill_or_an_error(plan):
    assert "gets 2 stream records AGAIN: INSERT" in fails(election(count), runner=Runner(plan))


@pytest.mark.slow
@pytest.mark.parametrize("nodes", [pytest.param(1, marks=pytest.mark.soak), 3])
def test_the_search_tells_an_idempotent_handler_from_one_that_counts_twice(nodes):
    token = "A2:kill,lazy" if nodes == 1 else "A2:kill"
    assert plan_in(fails(election(count), faults=["kill"], nodes=nodes)) == token
    faults = {"faults": ["crash", "partition"], "runs": 22} if nodes == 3 else {}
    assert "one fault at each request" in passes(election(count_once), nodes=nodes, **faults)


@pytest.mark.slow
@pytest.mark.parametrize(("settings", "expected"), [({}, "b"), ({"starting_position": "TRIM_HORIZON"}, "ab")])
def test_an_async_handler_gets_filtered_events_late(settings, expected):
    def test(sim):
        records = []

        async def handler(event, context):
            assert (context.memory_limit_in_mb, context.log_group_name) == ("128", "/aws/lambda/handler")
            records.extend(event["Records"])

        vote("a")()
        sim.trigger("votes", handler, filters=[{"eventName": ["INSERT"]}], **settings)
        [caller] = sim.together(lambda: [vote("b")(), add("a", votes), time.sleep(0.1), len(records)])
        assert (caller.result[-1], ids(records)) == (0, expected)
        assert ":table/votes/stream/" in records[0]["eventSourceARN"]

    passes(test, runs=2)


@pytest.mark.slow
def test_only_the_records_of_one_item_keep_their_order():
    orders = set()

    def test(sim):
        records = []
        sim.trigger("votes", lambda event: records.extend(event["Records"]))
        sim.together(lambda: [add(each, votes) for each in "abab"])
        orders.add(ids(records))
        for id_ in "ab":
            assert [each["eventName"] for each in records if ids([each]) == id_] == ["INSERT", "MODIFY"]

    passes(test, faults=[], runs=20)
    assert orders == {"abab", "aabb", "bbaa"}


@pytest.mark.slow
def test_a_reported_failure_is_retried_and_then_discarded():
    def test(sim):
        batches, failures = [], []

        def handler(event):
            batches.append(ids(event["Records"]))
            return {
                "batchItemFailures": [
                    {"itemIdentifier": event["Records"][-1].pop("dynamodb")["SequenceNumber"]}
                ]
            }

        trigger = sim.trigger("votes", handler, report_failures=True, retries=1, on_failure=failures.append)
        sim.together(vote(*"abc"))
        assert (batches, trigger.calls, ids(trigger.discarded)) == (["abc", "c"], 2, "c")
        assert [each["requestContext"]["condition"] for each in failures] == ["RetryAttemptsExhausted"]

    passes(test, runs=1)


@pytest.mark.slow
def test_a_handler_sees_partiql_and_ttl_days_apart():
    def test(sim):
        records, client = [], votes.meta.client
        client.update_time_to_live(
            TableName="votes", TimeToLiveSpecification={"Enabled": True, "AttributeName": "t"}
        )
        sim.trigger("votes", lambda event: records.extend(event["Records"]))
        client.execute_statement(
            Statement=f"INSERT INTO votes VALUE {{'id': 'a', 't': {int(time.time()) + 200_000}}}"
        )
        sim.together(partial(time.sleep, 400_000))
        assert [each["eventName"] for each in records] == ["INSERT", "REMOVE"]
        assert records[1]["userIdentity"]["type"] == "Service"

    passes(test, runs=1)


@pytest.mark.soak_cases("<lambda>-after 1,000 calls")
@pytest.mark.slow
@pytest.mark.parametrize(
    ("handler", "text"),
    [
        (lambda event: int("x"), "one batch has failed 25 times"),
        (lambda event: time.sleep(1000), "TIMES OUT after 900 s"),
        pytest.param(lambda event: add("a", votes), "after 1,000 calls", marks=pytest.mark.slow),
    ],
)
def test_the_wait_for_a_handler_has_a_bound(handler, text):
    assert text in fails(election(handler), SimulationStopped)


@pytest.mark.slow
def test_a_programming_error_of_a_handler_fails_unless_the_test_reads_it():
    def test(sim):
        trigger = sim.trigger("votes", lambda event: event["records"], retries=0)
        sim.together(vote("a"))
        return trigger

    assert "does not read its .errors" in fails(test, KeyError)
    passes(lambda sim: test(sim).errors, runs=1)


@pytest.mark.slow
def test_an_assertion_in_a_handler_is_not_retried():
    assert "AGAIN" not in fails(election(lambda event: pytest.fail("no")), pytest.fail.Exception)


@pytest.mark.slow
def test_a_pass_names_a_trigger_that_has_not_done_its_work():
    def test(sim):
        sim.trigger("votes", count)
        sim.together(add)

    assert "the trigger A of the table votes got no record" in passes(test, runs=1)
    assert "has ended before the trigger A" in passes(lambda sim: (test(sim), vote("a")()), runs=1)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("test", "text"),
    [
        (lambda sim: sim.trigger("items", count), "the table items has no stream"),
        (lambda sim: sim.trigger("other", count), "cannot read the table other"),
        (lambda sim: sim.trigger(votes, count), "takes the name of a table"),
        (lambda sim: sim.trigger("votes", "app.handler"), "takes a Python function"),
        (lambda sim: sim.trigger("votes", count, size=1), "has no setting size"),
        (lambda sim: sim.trigger("votes", count, batch_size=0), "batch size must be between"),
        (lambda sim: sim.together(partial(sim.trigger, "votes", count)), "only the test function"),
    ],
)
def test_a_wrong_call_of_trigger_is_explained(test, text):
    assert text in fails(test, Exception)


@pytest.mark.slow
def test_a_trigger_of_another_cluster_is_named_as_the_cause():
    def test(sim):
        sim.together(vote("a"))

    with cluster_in_thread() as other:
        trigger = other.trigger("votes", count)
        for use in (lambda sim: other.trigger("votes", count), lambda sim: trigger.caught_up()):
            assert "uses a trigger of another cluster at " in fails(use, SimulationStopped)
        assert "belongs to another cluster" in passes(test, runs=1)
        assert "belongs to another cluster" in fails(lambda sim: (test(sim), read("counter")["n"]), TypeError)
    assert "another cluster" not in passes(test, runs=1)


@pytest.mark.slow
def test_a_call_of_another_cluster_stops_the_run_before_it_has_an_effect():
    with cluster_in_thread() as other:
        for use in (lambda sim: other.faults.add("throttle"), lambda sim: other.reset()):
            assert "uses another cluster at " in fails(use, SimulationStopped)
            assert other.faults.show() == []


@pytest.mark.slow
def test_a_handler_has_seen_each_deletion_of_late_ttl_that_the_test_sees():
    def work():
        votes.put_item(Item={"id": "a", "t": int(time.time()) + 5})
        time.sleep(100)

    def test(sim):
        records = []
        ttl = {"Enabled": True, "AttributeName": "t"}
        votes.meta.client.update_time_to_live(TableName="votes", TimeToLiveSpecification=ttl)
        sim.trigger("votes", lambda event: records.extend(event["Records"]))
        sim.together(work)
        assert (votes.scan()["Count"], len(records)) == (0, 2)

    assert "faults tried: late_ttl" in passes(test, faults=["late_ttl"], runs=6)


@pytest.mark.slow
def test_a_retry_gets_the_event_without_the_changes_of_the_handler():
    def test(sim):
        def handler(event):
            add(event["Records"][0]["dynamodb"]["NewImage"].pop("id")["S"])

        trigger = sim.trigger("votes", handler)
        sim.together(vote("a"))
        assert (trigger.calls, read("a")["n"]) == (2, 1)

    passes(test, Runner("A1:kill"))


@pytest.mark.slow
def test_on_failure_gets_no_faults():
    def handler(event):
        raise ConnectionError

    def test(sim):
        sim.trigger("votes", handler, retries=0, on_failure=lambda event: add())
        sim.together(vote("a"))
        assert read("counter")

    assert "no request fits" in passes(test, Runner("A1:kill"))


@pytest.mark.slow
def test_a_bug_that_needs_only_another_order_is_found_early_and_without_faults():
    def test(sim):
        records = []
        sim.trigger("votes", lambda event: records.extend(event["Records"]))
        sim.together(vote("a", "b"))
        assert not ids(records).startswith("b")

    report = fails(test)
    assert int(report.partition("simulate: run ")[2].split()[0]) <= 12
    assert "failed without any fault" in report
