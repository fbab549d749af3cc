"""The patches that only save time turn themselves off if botocore changes."""

import shutil
from pathlib import Path

import botocore
import pytest

from testing.fresh_project import pytest_run, write

pytestmark = pytest.mark.slow

TEST = """
import boto3

def test_it():
    assert list(boto3.resource("dynamodb", "us-east-1").tables.all()) == []
"""
RENAMED = {name: f"new_{name}" for name in ("list_api_versions", "accepts_kwargs", "extras_types")}
BY_KEYWORD = {
    "list_available_services(type_name)": "list_available_services(type_name=type_name)",
    "not accepts_kwargs(func)": "not accepts_kwargs(func=func)",
}


@pytest.mark.parametrize(("edits", "missing"), [(RENAMED, RENAMED), (BY_KEYWORD, ())], ids=["names", "calls"])
def test_a_test_passes_with_a_changed_botocore(tmp_path, edits, missing):
    original, changed = Path(botocore.__file__).parent, tmp_path / "libraries/botocore"
    shutil.copytree(original, changed, ignore=shutil.ignore_patterns("data"))
    (changed / "data").symlink_to(original / "data")
    for old, new in edits.items():
        files = [path for path in changed.glob("*.py") if old in path.read_text()]
        assert files, old
        for path in files:
            path.write_text(path.read_text().replace(old, new))
    write(tmp_path, {"test_a.py": TEST})
    output = pytest_run(tmp_path, "--trinamo", "test_a.py", PYTHONPATH=str(changed.parent))
    assert "1 passed" in output, output
    assert [name for name in RENAMED if name in output] == list(missing), output


TWO_CLIENTS = """
import sys

import boto3
import botocore.endpoint_provider
import moto.core.botocore_stubber
import pytest
from botocore.stub import Stubber
from moto import mock_aws

from tables import names, put, table


@pytest.fixture(autouse=True)
def orders():
    with mock_aws():
        new_client().create_table(**table("orders"))
        yield


def new_client(region="us-east-1", **options):
    return boto3.Session().client("dynamodb", region, **options)


def calls_in(module, work):
    calls = []
    sys.setprofile(lambda frame, *_: frame.f_globals is vars(module) and calls.append(frame.f_code.co_qualname))
    try:
        work()
    finally:
        sys.setprofile(None)
    return set(calls)


def test_a_second_client_evaluates_no_endpoint_rules():
    put(new_client(), "orders")
    calls = calls_in(botocore.endpoint_provider, lambda: put(new_client(), "orders"))
    assert calls.isdisjoint({"RuleSet.__init__", "RuleSet.evaluate"})


def test_moto_looks_only_at_the_requests_of_other_services():
    assert not calls_in(moto.core.botocore_stubber, lambda: put(new_client(), "orders"))
    assert calls_in(moto.core.botocore_stubber, boto3.client("sqs", "us-east-1").list_queues)


def test_each_client_gets_its_own_endpoint():
    def url_of(client):
        urls = []
        client.meta.events.register_first("before-call.*.*", lambda params, **_: urls.append(params["url"]))
        with Stubber(client) as stubber:
            stubber.add_response("list_tables", {})
            client.list_tables()
        return urls[0]

    assert "eu-west-1" in url_of(new_client("eu-west-1"))
    assert "eu-north-1" in url_of(new_client("eu-north-1"))
    assert url_of(new_client("eu-west-1", endpoint_url="http://127.0.0.1:9")) == "http://127.0.0.1:9/"


def test_the_stubs_and_changes_of_a_client_stay_with_it():
    older, changed = new_client(), new_client()
    provider, model = changed._ruleset_resolver._provider, changed.meta.service_model
    provider.resolve_endpoint(Region="us-east-1").properties["own"] = True
    provider.resolve_endpoint = None
    model.operation_model("PutItem").input_shape.members.pop("Item")
    model.operation_model = None
    Stubber(changed).activate()
    for client in older, new_client():
        assert "own" not in client._ruleset_resolver._provider.resolve_endpoint(Region="us-east-1").properties
        put(client, "orders")
        assert names(client) == ["orders"]
"""


def test_clients_share_the_work_of_finding_an_endpoint_but_no_changes(tmp_path):
    write(tmp_path, {"test_a.py": TWO_CLIENTS})
    assert "4 passed" in (output := pytest_run(tmp_path, "--trinamo", "test_a.py")), output
