"""Only the console's polling and an operator's initial items are background requests."""

import json
from functools import partial

import pytest

from gateway.http.raw_client import post, running
from trinamo.gateway.caller import Caller
from trinamo.gateway.control_router import ControlPolicy
from trinamo.gateway.control_routes import Route, Scope
from trinamo.model.requests.errors import ApiError
from trinamo.model.requests.operations import AUTO_SCALING_TARGETS, SERVICES
from trinamo.testing import cluster_in_thread
from trinamo.testing.clusters.running import RunningCluster

CONSOLE, LOCAL_PAGE = "Origin: http://localhost:8000", "Origin: http://localhost:3000"
OPERATOR = "X-Trinamo-Operator: secret"
OPEN = ControlPolicy()
ACCOUNTS = ControlPolicy(authenticate=lambda _: Caller("0" * 12, "us-east-1"))


@pytest.mark.parametrize(
    ("operation", "headers", "policy", "expected"),
    [
        ("PutItem", (), OPEN, False),
        ("GetRecords", (), OPEN, False),
        ("DescribeTable", (LOCAL_PAGE,), OPEN, False),
        *(
            (name, (CONSOLE,), OPEN, True)
            for name in ("DescribeTable", "GetRecords", "application-autoscaling:DescribeScalableTargets")
        ),
        *((name, (CONSOLE,), OPEN, False) for name in ("Scan", "ExecuteStatement", "PutItem", "DeleteTable")),
        ("PutItem", (OPERATOR,), OPEN, True),
        ("PutItem", (OPERATOR, LOCAL_PAGE), OPEN, False),
        ("PutItem", (OPERATOR,), ControlPolicy(exposed=True), False),
        ("PutItem", (OPERATOR,), ControlPolicy(exposed=True, token="secret"), True),
        ("PutItem", (OPERATOR,), ControlPolicy(token="another"), False),
    ],
)
async def test_the_url_alone_makes_no_background_request(operation, headers, policy, expected):
    target = AUTO_SCALING_TARGETS.get(operation) or f"{SERVICES[operation]}.{operation}"
    async with running(control=[Route("GET", "nothing", None, Scope.PUBLIC)], policy=policy) as site:
        response = await site.connect().ask(post(target, url="/?background", headers=headers))
    assert response.json["background"] is expected


@pytest.mark.parametrize(("owner", "expected"), [("0" * 12, True), ("2" * 12, False)])
async def test_one_of_several_accounts_loads_only_its_own_tables_for_free(owner, expected):
    body = json.dumps({"TableName": f"arn:aws:dynamodb:us-east-1:{owner}:table/small"}).encode()
    request = post(f"{SERVICES['PutItem']}.PutItem", body, url="/?background", headers=(OPERATOR,))
    async with running(control=[Route("GET", "nothing", None, Scope.PUBLIC)], policy=ACCOUNTS) as site:
        assert (await site.connect().ask(request)).json["background"] is expected


@pytest.mark.slow
def test_initial_items_are_free_and_other_writes_are_throttled():
    table = {
        "TableName": "small",
        "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
        "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "S"}],
        "ProvisionedThroughput": {"ReadCapacityUnits": 1, "WriteCapacityUnits": 1},
    }
    items = [{"id": {"S": str(each)}, "text": {"S": "x" * 300_000}} for each in range(4)]
    with cluster_in_thread(nodes=1, throttling=True) as server:
        client = RunningCluster(server.url, None, "us-east-1")
        client.load({"tables": [table], "items": {"small": items}})
        assert client.request("DescribeTable", {"TableName": "small"})["Table"]["ItemCount"] == 4
        assert client.usage().write_units == 0
        put = partial(
            client._request, "/?background", {}, "PutItem", {"TableName": "small", "Item": items[0]}, None
        )
        with pytest.raises(ApiError, match="ProvisionedThroughputExceededException"):
            [put() for _ in items]
        assert client.usage().write_units > 0
