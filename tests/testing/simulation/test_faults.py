"""Each fault finds its kind of bug, and none does what cannot happen on AWS."""

import threading
import time
from functools import partial

import boto3
import pytest
from boto3.dynamodb.conditions import Key
from botocore.config import Config
from botocore.exceptions import ClientError, ReadTimeoutError

from testing.simulation.support import ITEMS, NOWHERE, Runner, add, fails, passes, plan_in, read, table

BY_COLOR = {
    **ITEMS,
    "AttributeDefinitions": [{"AttributeName": each, "AttributeType": "S"} for each in ("id", "color")],
    "GlobalSecondaryIndexes": [
        {
            "IndexName": "by_color",
            "KeySchema": [{"AttributeName": "color", "KeyType": "HASH"}],
            "Projection": {"ProjectionType": "ALL"},
        }
    ],
}


def table_with(**config):
    return boto3.Session().resource("dynamodb", config=Config(**config), **NOWHERE).Table("items")


def counts_once(sim):
    sim.together(add)
    assert (read("counter") or {"n": 0})["n"] <= 1


def test_boto3_repeats_a_write_whose_response_is_lost():
    report = fails(counts_once, faults=["lost_answer"])
    assert plan_in(report) == "A1:lost_answer"
    assert "support.py:" in report
    assert "UpdateItem THE RESPONSE IS LOST  updates {'id': 'counter'} ADD n 1" in report


@pytest.mark.slow
def test_a_delayed_retry_overwrites_a_later_write():
    def test(sim):
        def finish():
            if read("job"):
                table.put_item(Item={"id": "job", "state": "done"})
                return True
            return False

        _, finisher = sim.together(partial(table.put_item, Item={"id": "job", "state": "new"}), finish)
        assert not finisher.result or read("job")["state"] == "done"

    assert plan_in(fails(test, faults=["delayed_retry"])).startswith("A1:delayed_retry1")


@pytest.mark.slow
def test_a_request_arrives_after_its_sender_has_timed_out():
    impatient = table_with(read_timeout=2, retries={"total_max_attempts": 1})

    def test(sim):
        began = time.monotonic()
        [caller] = sim.together(partial(add, to=impatient))
        assert isinstance(caller.error, ReadTimeoutError)
        assert 2 < time.monotonic() - began < 2.2
        assert read("counter")["n"] == 1

    passes(test, Runner("A1:hold"))


@pytest.mark.slow
@pytest.mark.parametrize(("options", "seconds"), [({}, 40), ({"hold_s": 55}, 55)])
def test_a_request_is_held_no_longer_than_hold_s(options, seconds):
    def test(sim):
        began = time.time()
        sim.together(add)
        assert time.time() - began == pytest.approx(seconds, abs=0.2)

    passes(test, Runner("A1:hold3"), **options)


@pytest.mark.slow
@pytest.mark.parametrize(("token", "ids"), [("A2:kill", ["1"]), ("A2:kill1", ["1", "2"])])
def test_a_killed_caller_cleans_nothing_up_and_its_sent_request_arrives(token, ids):
    def work():
        try:
            add("1")
            add("2")
        finally:
            add("3")

    def test(sim):
        [caller] = sim.together(work)
        assert (caller.killed, caller.result, caller.error) == (True, None, None)
        assert sorted(each["id"] for each in table.scan()["Items"]) == ids

    passes(test, Runner(token))


@pytest.mark.slow
@pytest.mark.parametrize(("token", "is_refused"), [("A1:throttle1", False), ("A1:throttle10", True)])
def test_a_throttle_ends_before_or_after_the_retries(token, is_refused):
    def test(sim):
        [caller] = sim.together(add)
        assert isinstance(caller.error, ClientError) == is_refused == (read("counter") is None)

    passes(test, Runner(token))


@pytest.mark.slow
def test_a_throttled_batch_leaves_an_item_unprocessed():
    def test(sim):
        writes = [{"PutRequest": {"Item": {"id": each}}} for each in "ab"]
        sim.together(partial(table.meta.client.batch_write_item, RequestItems={"items": writes}))
        assert table.scan()["Count"] != 1

    assert plan_in(fails(test, faults=["throttle"])) == "A1:throttle1"


@pytest.mark.slow
@pytest.mark.parametrize("mode", ["standard", "adaptive"])
def test_a_run_does_not_inherit_the_retry_state_of_a_client(mode):
    own, attempts = table_with(retries={"mode": mode, "total_max_attempts": 10}), []

    def test(sim):
        began = time.time()
        [caller] = sim.together(partial(add, to=own))
        attempts.append((caller.error.response["ResponseMetadata"]["RetryAttempts"], time.time() - began))

    for _ in range(7):  # each replay has two runs, and 100 retries use up the quota
        passes(test, Runner("A1:throttle10"))
    assert len(set(attempts)) == 1


def by_key(**named):
    return "Item" in table.get_item(Key={"id": "a"}, **named)


def by_index():
    return table.query(IndexName="by_color", KeyConditionExpression=Key("color").eq("red"))["Count"]


def by_statement():
    return table.meta.client.execute_statement(Statement="SELECT * FROM items")["Items"]


def reads_its_write(finds, pause_s=0.0):
    def work():
        table.put_item(Item={"id": "a", "color": "red"})
        time.sleep(pause_s)
        assert finds()

    return lambda sim: sim.together(work)


@pytest.mark.slow
@pytest.mark.parametrize("finds", [by_key, by_index, by_statement])
@pytest.mark.parametrize(("pause_s", "nodes"), [(0, 1), (0.5, 1), (0, 3)])
def test_an_eventually_consistent_read_misses_a_recent_write(finds, pause_s, nodes):
    test = reads_its_write(finds, pause_s)
    report = fails(test, tables=[BY_COLOR], faults=["stale_reads"], nodes=nodes)
    assert plan_in(report) == "A2:stale_reads1"
    assert "STALE: misses 1 write" in report


@pytest.mark.slow
@pytest.mark.parametrize(("finds", "pause_s"), [(partial(by_key, ConsistentRead=True), 0), (by_key, 1)])
def test_a_consistent_read_and_a_read_after_a_second_are_never_stale(finds, pause_s):
    summary = passes(reads_its_write(finds, pause_s), Runner("A2:stale_reads"))
    assert summary.endswith("no request fits A2:stale_reads")


@pytest.mark.slow
@pytest.mark.parametrize("finds", [by_key, by_index])
def test_a_stale_read_never_misses_the_set_up(finds):
    def work():
        add()
        assert "Item" not in table.get_item(Key={"id": "counter"})
        assert finds()

    def test(sim):
        table.put_item(Item={"id": "a", "color": "red"})
        sim.together(work)

    assert "no request fits" not in passes(test, Runner("A2:stale_reads,A3:stale_reads"), tables=[BY_COLOR])


@pytest.mark.slow
@pytest.mark.parametrize("fault", ["crash", "partition"])
def test_a_failed_leader_leaves_the_outcome_of_a_write_unknown(fault):
    report = fails(counts_once, faults=[fault], nodes=3)
    assert "THE LEADER" in report
    assert "UpdateItem fails with InternalServerError" in report


@pytest.mark.slow
@pytest.mark.parametrize(("nodes", "runs"), [(3, 70), pytest.param(3, 1000, marks=pytest.mark.soak)])
def test_the_test_itself_is_never_disturbed(nodes, runs):
    once = table_with(retries={"total_max_attempts": 1})

    def move():
        updates = [
            {"TableName": "items", "Key": {"id": id_}, "UpdateExpression": "ADD n :n"}
            | {"ExpressionAttributeValues": {":n": amount}}
            for id_, amount in (("a", -1), ("b", 1))
        ]
        table.meta.client.transact_write_items(TransactItems=[{"Update": each} for each in updates])

    def test(sim):
        add("a", once)
        callers = sim.together(move, move)
        began = time.time()
        add("b", once)
        assert sum(each["n"] for each in once.scan()["Items"]) == 2
        assert read("b")["n"] - 1 in range(sum(not (each.error or each.killed) for each in callers), 3)
        assert time.time() - began < 0.5

    assert "one fault at each request" in passes(test, nodes=nodes, runs=runs)


@pytest.mark.slow
def test_the_requests_of_a_heartbeat_thread_are_disturbed_too():
    def work():
        stop = threading.Event()

        def beat():
            while not stop.wait(5):
                add()

        thread = threading.Thread(target=beat)
        thread.start()
        time.sleep(12)
        stop.set()
        thread.join()

    def test(sim):
        sim.together(work)
        assert read("counter")["n"] == 2

    assert plan_in(fails(test, faults=["lost_answer"])) == "A1:lost_answer"


@pytest.mark.slow
def test_ttl_and_streams_follow_the_virtual_clock():
    streamed = {**ITEMS, "StreamSpecification": {"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"}}
    streams = boto3.Session().client("dynamodbstreams", **NOWHERE)

    def records():
        arn = table.meta.client.describe_table(TableName="items")["Table"]["LatestStreamArn"]
        for shard in streams.describe_stream(StreamArn=arn)["StreamDescription"]["Shards"]:
            start = {"StreamArn": arn, "ShardId": shard["ShardId"], "ShardIteratorType": "TRIM_HORIZON"}
            iterator = streams.get_shard_iterator(**start)["ShardIterator"]
            for each in streams.get_records(ShardIterator=iterator)["Records"]:
                yield each["eventName"], each["dynamodb"]["ApproximateCreationDateTime"].timestamp()

    def test(sim):
        specification = {"Enabled": True, "AttributeName": "ends"}
        table.meta.client.update_time_to_live(TableName="items", TimeToLiveSpecification=specification)
        began = time.time()
        table.put_item(Item={"id": "a", "ends": int(began) + 7200})
        time.sleep(7190)
        assert read("a") is not None
        time.sleep(3600)
        assert read("a") is None
        assert list(records()) == [
            ("INSERT", pytest.approx(began, abs=1)),
            ("REMOVE", pytest.approx(began + 7200, abs=3)),
        ]
        time.sleep(2 * 86_400)
        assert list(records()) == []

    assert passes(test, tables=[streamed]).endswith("the test does not call sim.together")


@pytest.mark.slow
@pytest.mark.parametrize("token", ["A1:lost_answer,A2:throttle1", "A1:throttle1"])
def test_a_throttle_keeps_the_promise_of_a_transaction_token(token):
    update = {"TableName": "items", "Key": {"id": "counter"}, "UpdateExpression": "ADD n :one"}
    actions = [{"Update": {**update, "ExpressionAttributeValues": {":one": 1}}}]
    transact = partial(table.meta.client.transact_write_items, TransactItems=actions, ClientRequestToken="t")

    def work():
        try:
            transact()
        except table.meta.client.exceptions.TransactionCanceledException:
            assert read("counter") is None
            transact()

    def test(sim):
        assert sim.together(work)[0].error is None
        assert read("counter")["n"] == 1

    assert "no request fits" not in passes(test, Runner(token))


@pytest.mark.slow
def test_a_held_request_does_not_count_the_writes_of_its_own_caller():
    def work():
        threading.Timer(1, add, ["other"]).start()
        began = time.time()
        add()
        assert time.time() - began > 39

    passes(lambda sim: sim.together(work), Runner("A1:hold1"))
