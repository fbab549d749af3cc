"""What a suite cannot do on Trinamo is said when it happens."""

from pathlib import Path

import pytest

from testing.fresh_project import pytest_run, write

pytestmark = pytest.mark.slow

RECIPE = Path(__file__).parents[2] / "docs/recipes/test_moto_suite.py"

# moto's CloudFormation needs packages that are not installed, so this calls its model of a table as a stack does.
OTHER_SERVICES = """
import io
import zipfile

import boto3
import pytest
from botocore.exceptions import ClientError
from moto import mock_aws
from moto.dynamodb.models import Table

from tables import table

REGION = "eu-west-1"


@pytest.mark.parametrize("attempt", [1, 2])
@mock_aws
def test_a_stack(attempt):
    Table.create_from_cloudformation_json("parcels", {"Properties": table("parcels")}, "123456789012", REGION)


@mock_aws
def test_mappings():
    role = boto3.client("iam").create_role(RoleName="worker", AssumeRolePolicyDocument="{}")["Role"]["Arn"]
    code = io.BytesIO()
    zipfile.ZipFile(code, "w").close()
    functions = boto3.client("lambda", REGION)
    functions.create_function(
        FunctionName="count", Runtime="python3.12", Role=role, Handler="a.b", Code={"ZipFile": code.getvalue()}
    )
    boto3.client("sqs", REGION).create_queue(QueueName="jobs")
    functions.create_event_source_mapping(FunctionName="count", EventSourceArn=f"arn:aws:sqs:{REGION}:123456789012:jobs")
    streamed = table("letters", StreamSpecification={"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"})
    stream = boto3.client("dynamodb", REGION).create_table(**streamed)["TableDescription"]["LatestStreamArn"]
    with pytest.raises(ClientError, match="Invalid EventSourceArn"):
        functions.create_event_source_mapping(FunctionName="count", EventSourceArn=stream)
"""

WITH_KEYS = """
import os
import threading
from http.server import BaseHTTPRequestHandler, HTTPServer

import boto3
import pytest

os.environ.setdefault("AWS_ACCESS_KEY_ID", "from-dotenv")  # as load_dotenv() does


class Rejecting(BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(403)
        self.end_headers()
        self.wfile.write(b"<Error><Code>InvalidAccessKeyId</Code></Error>")


def list_buckets():
    with HTTPServer(("127.0.0.1", 0), Rejecting) as server:
        threading.Thread(target=server.handle_request, daemon=True).start()
        boto3.Session().client("s3", endpoint_url=f"http://127.0.0.1:{server.server_port}").list_buckets()


def test_our_key(dynamodb_url):
    list_buckets()


def test_its_own_key(dynamodb_url, monkeypatch):
    monkeypatch.setenv("AWS_ACCESS_KEY_ID", "own")
    list_buckets()


def test_another_failure(dynamodb_url):
    pytest.fail("no matter of keys")
"""


@pytest.fixture(scope="module")
def printed(tmp_path_factory):
    folder = tmp_path_factory.mktemp("gaps")
    write(folder, {"test_a.py": OTHER_SERVICES, "test_b.py": WITH_KEYS, RECIPE.name: RECIPE.read_text()})
    return pytest_run(folder, "--trinamo", "--tb=short", "-W", "ignore::DeprecationWarning")


def line_of(text):
    return OTHER_SERVICES[: OTHER_SERVICES.index(text)].count("\n") + 1


def test_the_suite_of_the_guide_passes_and_warnings_fail_nothing(printed):
    assert "3 failed, 5 passed" in printed, printed


def test_a_table_in_motos_backend_gets_one_warning(printed):
    [warning] = [line for line in printed.splitlines() if "the table parcels" in line]
    assert f"test_a.py:{line_of('Table.create_from')}: " in warning
    assert "dynamodb_tables" in warning


def test_only_the_mapping_of_a_stream_gets_a_warning(printed):
    [warning] = [line for line in printed.splitlines() if "moto's Lambda" in line]
    assert f"test_a.py:{line_of('EventSourceArn=stream')}: " in warning
    assert "dynamodb_cluster.trigger" in warning


def test_only_a_rejection_of_our_key_is_explained(printed):
    assert printed.count("set dynamodb_real_credentials") == 1, printed
    assert printed.index("set dynamodb_real_credentials") < printed.index("test_its_own_key")
