"""Pairs of a correct and a faulty function with the same requests. Chaos gives both advice, and says what it cannot tell."""

import pytest

from testing.chaos.chaos_runs import run
from testing.fresh_project import write

pytestmark = pytest.mark.slow

HEAD = """
import boto3, time, uuid
from datetime import datetime

rows = boto3.resource("dynamodb", "us-east-1").Table("rows")
client = rows.meta.client
Rejected, Canceled = client.exceptions.ConditionalCheckFailedException, client.exceptions.TransactionCanceledException

def add(key, amount=1, **more):
    update = {"Key": {"id": key}, "UpdateExpression": "ADD n :n", "ExpressionAttributeValues": {":n": amount}}
    return [{"Update": update | {"TableName": "rows"} | more}]

def is_first(key):
    try:
        rows.put_item(Item={"id": key}, ConditionExpression="attribute_not_exists(id)")
    except Rejected:
        return False
    return True
"""


def examine(folder, kinds, app, calls, head=""):
    """Run chaos with one test for each call. The tables begin with a row `seat`."""
    tests = "".join(
        f"def test_{name}():\n    rows.put_item(Item=dict(id='seat', phase='free', n=5))\n    {call}\n"
        for name, call in calls.items()
    )
    marker = "pytestmark = pytest.mark.dynamodb(tables=[tables.table('rows')])"
    tests = f"import pytest, tables\nfrom app import *\n{marker}\n{head}\n{tests}"
    write(folder, {"app.py": HEAD + app, "test_app.py": tests})
    result = run(folder, f"--dynamodb-chaos-only={kinds}")
    assert f"chaos examined {len(calls)} tests" in result.output, result.output
    return result


def levels(result, names):
    return {name: [each.confirmed for each in result.of(f"test_{name}")] for name in names}


def text(result, name):
    [finding] = result.of(f"test_{name}")
    return " ".join(finding.text.split())


CANCELING = """
def {name}():
    try:
        client.transact_write_items(TransactItems=add("seat", ConditionExpression="n > :n"))
        return {{"transaction": "done"}}
    except Canceled as error:
        cause = error
    {ending}
"""
ENDINGS = {
    "reports": "raise RuntimeError('Cancelled')",
    "blames_the_order": "raise RuntimeError('this order was cancelled before')",
    "wraps": "raise RuntimeError('not stored') from cause",
    "blames_with_a_cause": "raise RuntimeError('sold out') from cause",
    "blames": "raise RuntimeError('sold out')",
    "blames_in_its_result": "return {'transaction': 'sold out'}",
}


def test_an_error_that_repeats_or_carries_the_cancellation_is_advice(tmp_path):
    app = "".join(CANCELING.format(name=name, ending=ending) for name, ending in ENDINGS.items())
    result = examine(tmp_path, "transaction_conflict", app, {name: f"{name}()" for name in ENDINGS})
    confirmed = "blames", "blames_in_its_result"
    assert levels(result, ENDINGS) == {name: [name in confirmed] for name in ENDINGS}, result.output
    assert "repeats a word of DynamoDB's error" in text(result, "reports")
    assert "looks at the error's cause" in text(result, "wraps")


BATCHES = """
def send(action, keys):
    member = "Item" if action == "PutRequest" else "Key"
    client.batch_write_item(RequestItems={"rows": [{action: {member: {"id": key}}} for key in keys]})

def after_rejection(action, keys, repair):
    try:
        keys and send(action, keys)
    except client.exceptions.ClientError:
        keys = repair(keys)
        for start in range(0, len(keys), 25):
            send(action, keys[start : start + 25])

def merges(keys):
    after_rejection("PutRequest", keys, lambda keys: sorted(set(keys)))

def merges_deletes(keys):
    after_rejection("DeleteRequest", keys, lambda keys: sorted(set(keys)))

def keeps_one(keys):
    after_rejection("PutRequest", keys, lambda keys: keys[:1])
"""


def test_a_rejected_batch_is_no_finding_if_the_call_then_sends_all_its_items(tmp_path):
    calls = {name: f"{name}(['aisle', 'window'])" for name in ("merges", "merges_deletes", "keeps_one")}
    result = examine(tmp_path, "rejected_request", BATCHES, calls)
    assert levels(result, calls) == {"merges": [], "merges_deletes": [], "keeps_one": [False]}, result.output


STEPS = """
def move(old, new):
    values = {":old": old, ":new": new}
    rows.update_item(Key={"id": "seat"}, UpdateExpression="SET phase = :new", ConditionExpression="phase = :old", ExpressionAttributeValues=values)

def sells():
    move("free", "held")
    move("held", "sold")
    rows.put_item(Item={"id": "receipt"})

def sells_with_a_sweeper():
    "Another job frees the seats that stay held."
    move("free", "held")
    move("held", "sold")

def resumes():
    if rows.get_item(Key={"id": "seat"}, ConsistentRead=True)["Item"]["phase"] == "free":
        move("free", "held")
    move("held", "sold")

def holds_for_a_minute():
    now = int(time.time())
    rows.put_item(Item={"id": "hold", "ends": now + 60}, ConditionExpression="attribute_not_exists(id) OR ends < :now", ExpressionAttributeValues={":now": now})
    rows.put_item(Item={"id": "hold", "sold": True})

def marks_last():
    if "Item" not in rows.get_item(Key={"id": "paid"}, ConsistentRead=True):
        client.transact_write_items(TransactItems=add("miles", 50))
        rows.put_item(Item={"id": "paid"})

def marks_after_a_put():
    if "Item" not in rows.get_item(Key={"id": "paid"}, ConsistentRead=True):
        rows.put_item(Item={"id": "miles", "n": 50})
        rows.put_item(Item={"id": "paid"})
"""


def test_a_failed_call_that_its_retry_does_not_repair_gets_advice_once(tmp_path):
    expected = {"sells": [False], "sells_with_a_sweeper": [False], "marks_last": [False]}
    expected |= {"resumes": [], "holds_for_a_minute": [], "marks_after_a_put": []}
    result = examine(tmp_path, "half_done", STEPS, {name: f"{name}()" for name in expected})
    for name, found in expected.items():
        assert levels(result, [name]) == {name: found}, result.output
    assert "in sells" in text(result, "sells")
    assert "the UpdateItem failed" in text(result, "sells")
    assert "This is correct if other code finishes" in text(result, "sells_with_a_sweeper")
    assert "leaves other data than one successful call" in text(result, "marks_last")


CLAIMS = """
def bills():
    client.transact_write_items(TransactItems=add("fare", 30 if is_first("trip") else 0))

def notes():
    is_new = claim("trip")
    client.transact_write_items(TransactItems=add("requests_that_seemed_new", 30 if is_new else 0))

def claim(key):
    try:
        return bool(rows.put_item(Item={"id": key}, ConditionExpression="attribute_not_exists(id)"))
    except Rejected:
        return False

def skips_a_version():
    while True:
        old = rows.get_item(Key={"id": "seat"}, ConsistentRead=True)["Item"]["n"]
        try:
            rows.put_item(Item={"id": "seat", "phase": "sold", "n": old + 1}, ConditionExpression="n = :n", ExpressionAttributeValues={":n": old})
            return rows.put_item(Item={"id": "receipt"}) and None
        except Rejected:
            pass
"""


def test_a_claim_that_fails_on_its_own_retry_and_changes_a_later_write_gets_advice(tmp_path):
    expected = {"bills": [False], "notes": [False], "skips_a_version": []}
    result = examine(tmp_path, "lost_answer", CLAIMS, {name: f"{name}()" for name in expected})
    assert levels(result, expected) == expected, result.output
    assert "This is correct if that data only records the duplicate" in text(result, "notes")


COUNTING = """
def {name}({parameter}):
    for record in {records}:
        client.transact_write_items(TransactItems=add("{name}"))
"""
HANDLERS = """
from collections.abc import Mapping
from aws_lambda_powertools.utilities.data_classes import DynamoDBStreamEvent, SQSEvent, event_source
from aws_lambda_powertools.utilities.idempotency import DynamoDBPersistenceLayer, idempotent
from aws_lambda_powertools.utilities.parser import event_parser
from aws_lambda_powertools.utilities.parser.models import DynamoDBStreamModel

once = idempotent(persistence_store=DynamoDBPersistenceLayer("rows", boto3_client=boto3.client("dynamodb", "us-east-1")))

class Context:
    get_remaining_time_in_millis = staticmethod(lambda: 30_000)

class Repository:
    def __init__(self):
        self.dynamodb = client

def new_key(event):
    rows.put_item(Item={"id": str(uuid.uuid4())})

def key_from_the_message(event):
    rows.put_item(Item={"id": event["Records"][0]["messageId"]})

def plain_addition(event):
    rows.update_item(Key={"id": "sum"}, UpdateExpression="ADD n :n", ExpressionAttributeValues={":n": 2})

class Worker:
    def __init__(self, records):
        self.records = records

    def work(self):
        client.transact_write_items(TransactItems=add(self.records[0]["dynamodb"]["Keys"]["id"]["S"]))

    def ping(self):
        client.transact_write_items(TransactItems=add("pings"))

class Lazy(Mapping):
    __iter__ = __len__ = None

    def __getitem__(self, name):
        open("asked", "w").close()

def logs(event):
    rows.put_item(Item={"id": "copy", "at": str(time.time())})
    rows.put_item(Item={"id": f"run#{datetime.now().isoformat()}", "at": str(time.time())})

def orders_by_time(event):
    rows.put_item(Item={"id": str(time.time_ns()), "order": "tea"})

def logs_and_counts(event):
    rows.put_item(Item={"id": str(time.time()), "n": 1})
    client.transact_write_items(TransactItems=add("total"))
""" + "".join(
    f"\n{decorator}" + COUNTING.format(name=name, parameter="event, context=None", records=records)
    for name, decorator, records in [
        ("source", "@event_source(data_class=DynamoDBStreamEvent)", "event.records"),
        ("parsed", "@event_parser(model=DynamoDBStreamModel)", "event.Records"),
        ("queue_source", "@event_source(data_class=SQSEvent)", "event.records"),
        ("source_once", "@once\n@event_source(data_class=DynamoDBStreamEvent)", "event.records"),
        ("plain_once", "@once", "event['Records']"),
        ("repositories", "", "event"),
        ("listed", "", "event"),
        ("listed_without_duplicates", "", "event"),
        ("listed_objects", "", "event"),
        ("chat", "", "event"),
        ("lazy", "", "[1]"),
    ]
)
EVENTS = """
CHANGE = dict(Keys={"id": {"S": "row-7"}}, SequenceNumber="1", SizeBytes=9, StreamViewType="KEYS_ONLY")
RECORD = dict(eventID="e1", eventName="INSERT", eventVersion=1.1, eventSource="aws:dynamodb", awsRegion="us-east-1", eventSourceARN="arn", dynamodb=CHANGE)
STREAM, QUEUE = {"Records": [RECORD]}, {"Records": [{"messageId": "m1", "body": "{}"}]}
"""
DELIVERIES = {
    "source": ("source(STREAM, None)", [True]),
    "parsed": ("parsed(STREAM, None)", [True]),
    "queue_source": ("queue_source(QUEUE, None)", [False]),
    "source_once": ("source_once(STREAM, Context())", [False]),
    "plain_once": ("plain_once(STREAM, Context())", [False]),
    "repositories": ("repositories([Repository()])", []),
    "listed": ("listed([RECORD])", [False]),
    "listed_without_duplicates": ("listed_without_duplicates(list({'e1': RECORD}.values()))", [False]),
    "listed_objects": ("listed_objects(list(DynamoDBStreamEvent(STREAM).records))", [False]),
    "worker": ("Worker([RECORD]).work()", [False]),
    "ping": ("Worker([RECORD]).ping()", []),
    "chat": ("chat([{'messageId': 'm1', 'body': 'hello'}])", []),
    "lazy": ("lazy(Lazy())", []),
    "new_key": ("new_key(QUEUE)", [False]),
    "key_from_the_message": ("key_from_the_message(QUEUE)", []),
    "plain_addition": ("plain_addition(QUEUE)", [True]),  # by lost_answer
    "logs": ("logs(STREAM)", [False]),
    "orders_by_time": ("orders_by_time(STREAM)", [False]),
    "logs_and_counts": ("logs_and_counts(STREAM)", [True]),
}


@pytest.fixture(scope="module")
def delivered(tmp_path_factory):
    calls = {name: call for name, (call, _) in DELIVERIES.items()}
    return examine(tmp_path_factory.mktemp("twins"), "duplicate_records,lost_answer", HANDLERS, calls, EVENTS)


def test_a_handler_gets_duplicates_however_its_records_arrive(delivered):
    expected = {name: found for name, (_, found) in DELIVERIES.items()}
    assert levels(delivered, DELIVERIES) == expected, delivered.output
    assert not (delivered.folder / "asked").exists()
    assert "if its caller drops duplicates" in text(delivered, "listed")
    assert "only logs each delivery" in text(delivered, "logs")
    assert "stream records" not in text(delivered, "new_key")
