"""The timeline names the items of rejected requests, and marks the rejected parts of a batch."""

from contextlib import suppress

from botocore.exceptions import ClientError

from testing.simulation.support import Runner, fails, table

client = table.meta.client
EXISTS = {"ConditionExpression": "attribute_exists(id)"}


def report_of(*requests, token="undisturbed"):
    def caller():
        for request in requests:
            with suppress(ClientError):
                request()

    def test(sim):
        sim.together(caller)
        raise AssertionError

    return fails(test, runner=Runner(token))


def test_a_row_without_an_item_names_the_key():
    puts = [
        {"Put": {"TableName": "items", "Item": {"id": "c"}}},
        {"Put": {"TableName": "items", "Item": {"id": "d"}, **EXISTS}},
    ]
    report = report_of(
        lambda: table.put_item(Item={"id": "a", "n": 1}, **EXISTS),
        lambda: table.get_item(Key={"id": "b"}),
        lambda: client.transact_write_items(TransactItems=puts),
        lambda: table.get_item(Key={"other": "e"}),
    )
    assert "PutItem fails with ConditionalCheckFailedException for {'id': 'a'}\n" in report
    assert "GetItem reads no item for {'id': 'b'}\n" in report
    assert "fails with TransactionCanceledException for {'id': 'd'}\n" in report
    assert "GetItem fails with ValidationException\n" in report


def test_the_rejected_parts_of_a_batch_are_marked_and_come_first():
    puts = [{"PutRequest": {"Item": {"id": name, "tags": {"y", "x"}}}} for name in "abcdef"]
    inserts = [{"Statement": f"INSERT INTO items VALUE {{'id': '{name}'}}"} for name in "za"]
    report = report_of(
        lambda: client.batch_write_item(RequestItems={"items": puts}),
        lambda: client.batch_get_item(RequestItems={"items": {"Keys": [{"id": "a"}, {"id": "b"}]}}),
        lambda: client.batch_execute_statement(Statements=inserts),
        token="A1:throttle,A2:throttle",
    )
    assert "THROTTLED  UNPROCESSED: puts {'id': 'f'" in report
    assert "THROTTLED  UNPROCESSED for {'id': 'b'}; reads {'id': 'a'" in report
    assert report.count("UNPROCESSED") == 2
    [row] = [each for each in report.splitlines() if "BatchExecuteStatement" in each]
    failed, done = row.split("; ")
    assert "FAILS with DuplicateItem: " in failed
    assert "'a'" in failed
    assert "FAILS" not in done
