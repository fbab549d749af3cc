"""A function fails once the server's port is closed. That must not use up the retries of its records."""

import json
import socket
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from urllib.parse import urlsplit

import boto3
import pytest
from botocore.config import Config

from dynamodb.support.server import serving
from server.runs import STREAM, item, table


@pytest.mark.slow
def test_a_call_that_fails_during_the_stop_discards_nothing(tmp_path):
    with socket.create_server(("127.0.0.1", 0)) as function, ThreadPoolExecutor() as pool:
        function.settimeout(60)
        url, file = f"http://127.0.0.1:{function.getsockname()[1]}/", tmp_path / "triggers.json"
        file.write_text(json.dumps({"Table": "tab", "Function": url, "MaximumRetryAttempts": 0}))
        with serving("--nodes", "1", "--trigger", str(file)) as server:
            session = boto3.Session("test", "test", region_name="us-east-1")
            db = session.client(
                "dynamodb", endpoint_url=server.url, config=Config(retries={"total_max_attempts": 1})
            )
            db.create_table(**table(**STREAM))
            db.put_item(TableName="tab", Item=item("a", "1"))
            server.change("faults", verb="delay", operation="Scan", ms=30_000)
            with function.accept()[0] as call:
                pool.submit(db.scan, TableName="tab")  # the stop waits for it
                while not server.view("faults")["faults"][0]["fired"]:
                    pass
                server.process.terminate()
                with suppress(ConnectionError):
                    while True:
                        socket.create_connection(("127.0.0.1", urlsplit(server.url).port)).close()
                with suppress(ConnectionError):
                    call.sendall(b"HTTP/1.1 500 Failed\r\ncontent-length: 0\r\n\r\n")
                assert server.process.wait(60) == 0
            assert "discarded" not in server.complaints()
