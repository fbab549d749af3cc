"""`trinamo dev --processes --trigger`."""

import os
import signal

import boto3
import pytest

from cli.serve.test_triggers import WAIT_S, listening
from dynamodb.support import clients
from dynamodb.support.calls import item
from dynamodb.support.server import is_running, serving, wait_until
from dynamodb.support.streaming import specification
from recovery.test_processes import is_redundant, pids


@pytest.mark.slow
def test_a_function_gets_each_record_once_whichever_process_is_the_first():
    with listening() as endpoint, serving("--processes", "--trigger", f"orders={endpoint.url}") as server:

        def deliver(number):
            """Write an item, and wait until the checkpoint after its record is stored."""
            db = clients.connect(server.url)
            db.put_item(TableName="orders", Item=item(number))
            wait_until(lambda: number in endpoint.numbers(), "the record came", WAIT_S)
            last = endpoint.events[-1]["Records"][-1]["dynamodb"]["SequenceNumber"]
            wait_until(lambda: last in str(db.scan(TableName="trinamo-triggers")), "it is noted", WAIT_S)
            assert len(server.view("triggers")["triggers"]) == 1

        clients.create_table(
            clients.connect(server.url), "orders", sort_type="N", **specification("NEW_IMAGE")
        )
        deliver(1)
        server.change("faults", verb="crash", node="n1")
        deliver(2)
        first = pids(server)["n1"]
        os.kill(first, signal.SIGKILL)
        wait_until(lambda: "node runs" in server.complaints() and is_redundant(server), "n1 is back", WAIT_S)
        deliver(3)
        second = pids(server)["n1"]
        server.change("nodes")
        server.remove("nodes/n1")
        wait_until(lambda: not is_running(second), "n1 has ended", WAIT_S)
        deliver(4)
        assert endpoint.numbers() == [1, 2, 3, 4]


@pytest.mark.slow
def test_the_trigger_of_a_sandbox_continues_when_another_process_takes_the_control_requests():
    with listening() as endpoint, serving("--processes") as server:
        box = server.change("sandboxes")
        path = f"sandboxes/{box['id']}"
        db = boto3.client(
            "dynamodb",
            "us-east-1",
            endpoint_url=server.url,
            aws_access_key_id=box["AccessKeyId"],
            aws_secret_access_key="x",
        )
        clients.create_table(db, "orders", sort_type="N", **specification("NEW_IMAGE"))
        server.change(f"{path}/triggers", Table="orders", Function=endpoint.url)
        server.change("faults", verb="crash", node="n1")
        for number in (1, 2):
            db.put_item(TableName="orders", Item=item(number))
            server.change(f"{path}/catch-up")
            assert endpoint.numbers() == [1, 2][:number]
            server.change(f"{path}/reset", keep=True)
            assert len(server.view("triggers")["triggers"]) == 1
        server.remove(path)
        assert server.view("triggers")["triggers"] == []
