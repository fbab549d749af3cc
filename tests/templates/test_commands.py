"""The commands that take templates."""

import json
import queue
import threading
from http.server import BaseHTTPRequestHandler, HTTPServer

import boto3
import pytest

from cli.calls import error_of, run_in_process
from cli.serve.test_dev import running
from templates.declaring import KEYED, Project, resource
from trinamo.testing import cluster_in_thread


def test_a_table_can_be_created_like_one_of_a_template(tmp_path):
    books = resource({"Fn::Sub": "${Town}-books"}, Tags=[{"Key": "floor", "Value": 3}])
    template = {"Parameters": {"Town": {"Type": "String"}}, "Resources": {"B": books, "M": resource("maps")}}
    Project(tmp_path, {"t.json": json.dumps(template).encode("utf-16"), "unnamed.json": KEYED})
    with cluster_in_thread(nodes=1) as cluster:
        like = ("table", "create", "--endpoint", cluster.url, "--like")
        words = (*like, str(tmp_path / "t.json"), "--parameter", "Town=ulm")
        assert "choose ulm-books or maps with --name" in error_of(*words, status=2)
        assert run_in_process(*words, "--name", "ulm-books").stderr.endswith("--like leaves out Tags\n")
        assert run_in_process(*like, str(tmp_path / "unnamed.json"), "--name", "named").status == 0
        assert cluster.request("ListTables", {})["TableNames"] == ["named", "ulm-books"]


@pytest.mark.slow
@pytest.mark.parametrize("flags", [(), ("--processes",)])
def test_the_server_names_its_tables_and_calls_the_functions_of_a_template(flags, tmp_path):
    events = queue.Queue()

    class Function(BaseHTTPRequestHandler):
        def do_POST(self):
            events.put(json.loads(self.rfile.read(int(self.headers["Content-Length"]))))
            self.send_response(204)
            self.end_headers()

    books = resource("books", StreamSpecification={"StreamViewType": "KEYS_ONLY"})
    service = {
        "service": "library",
        "provider": {"region": "eu-north-1"},
        "functions": {"count": {"events": [{"stream": {"arn": {"Fn::GetAtt": "Books.StreamArn"}}}]}},
        "resources": {"Resources": {"Books": books}},
    }
    path = Project(tmp_path, {"serverless.yml": service}).main
    with HTTPServer(("127.0.0.1", 0), Function) as server:
        threading.Thread(target=server.handle_request, daemon=True).start()
        url = f"http://127.0.0.1:{server.server_port}/"
        with running("--init", str(path), "--function", f"count={url}", *flags) as dev:
            assert dev.process.stderr.readline() == "trinamo: created table books in eu-north-1\n"
            assert "the Region is eu-north-1, from the project's tables" in dev.process.stderr.readline()
            keys = {"aws_access_key_id": "a", "aws_secret_access_key": "b"}
            client = boto3.client("dynamodb", "eu-north-1", endpoint_url=dev.url, **keys)
            client.put_item(TableName="books", Item={"isbn": {"S": "1"}})
            client.close()
            [record] = events.get(timeout=60)["Records"]
    assert (record["awsRegion"], record["dynamodb"]["Keys"]) == ("eu-north-1", {"isbn": {"S": "1"}})
