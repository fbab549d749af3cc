"""The tenants workload: each client has a key whose policy allows only its own partition key, and also tries those of others.

The table's own policy denies every delete. Whatever happens to the nodes and their views of the catalog:

1. No request for another tenant's key and no delete is ever performed, or has an effect.
2. No other request is refused by a policy.
"""

import json
from functools import partial
from typing import ClassVar, Final

from trinamo.base import NodeId, Tree
from trinamo.selfcheck.simulator.checks.errors import CONFLICT
from trinamo.selfcheck.simulator.workloads.requests import Done, Refused, WorkloadContext
from trinamo.selfcheck.simulator.workloads.workload import Workload, declare
from trinamo.sim.names import ACCESS_KEY

TABLE: Final = "tenants"
_NO_DELETES: Final = {"Effect": "Deny", "Principal": "*", "Action": "dynamodb:*Delete*", "Resource": "*"}
_OWN_KEYS: Final = {
    "Effect": "Allow",
    "Action": "dynamodb:*",
    "Resource": "*",
    "Condition": {"ForAllValues:StringEquals": {"dynamodb:LeadingKeys": "${aws:PrincipalTag/tenant}"}},
}
_DENIED: Final = "AccessDeniedException"


class Tenants(Workload):
    """Items that name the client who wrote them."""

    tables: ClassVar = (
        {
            **declare(TABLE, "k"),
            "ResourcePolicy": json.dumps({"Version": "2012-10-17", "Statement": [_NO_DELETES]}),
        },
    )
    judges_realistic: ClassVar = True
    expected_errors: ClassVar = (CONFLICT, _DENIED)

    def __init__(self, context: WorkloadContext) -> None:
        super().__init__(context)
        self._keys: dict[str, str] = {}

    async def prepare(self) -> None:
        assert self.context.control is not None, "this workload needs a control plane"
        policy = {"Version": "2012-10-17", "Statement": [_OWN_KEYS]}
        for name in ("recovery", *(f"c{number}" for number in range(self.context.clients))):
            body = {"policy": policy, "context": {"aws:PrincipalTag/tenant": name}}
            self._keys[name] = (await self.context.control("credentials", body))["AccessKeyId"]

    async def act(self, client: str, node: NodeId) -> None:
        rng = self.context.rng
        tenant = client if rng.random() < 0.6 else rng.choice(list(self._keys))
        await self._try(client, node, tenant, rng.choice(list(_requests(client, tenant))))

    async def responds(self) -> None:
        for node in self.context.live():
            for operation in ("PutItem", "Query"):
                await self.until(partial(self._try, "recovery", node, "recovery", operation))

    async def check(self) -> list[str]:
        scan = await self.sender.send_until_done("Scan", {"TableName": TABLE, "ConsistentRead": True})
        wrong = [item for item in scan["Items"] if item["k"] != item["by"]]
        return [*self.violations, *(f"the table has {item}, written by another tenant" for item in wrong)]

    async def _try(self, client: str, node: NodeId, tenant: str, operation: str) -> bool:
        parameters = {**_requests(client, tenant)[operation], ACCESS_KEY: self._keys[client]}
        outcome = await self.ask(client, node, operation, parameters)
        is_allowed = tenant == client and operation != "DeleteItem"
        what = f"{operation} of {client} for the key {tenant}"
        match outcome:
            case Done() if not is_allowed:
                self.violations.append(f"{what} was performed")
            case Done(answer) if any(item["k"] != {"S": client} for item in answer.get("Items", ())):
                self.violations.append(f"{what} has returned {answer['Items']}")
            case Refused(code) if is_allowed and code == _DENIED:
                self.violations.append(f"{what} was denied")
        return isinstance(outcome, Done)


def _requests(client: str, tenant: str) -> dict[str, Tree]:
    on, key = {"TableName": TABLE}, {"k": {"S": tenant}}
    item, own = {**key, "by": {"S": client}}, {"k": {"S": client}, "by": {"S": client}}
    items = [item] if tenant == client else [own, item]
    return {
        "PutItem": {**on, "Item": item},
        "GetItem": {**on, "Key": key},
        "DeleteItem": {**on, "Key": key},
        "Query": {**on, "KeyConditionExpression": "k = :k", "ExpressionAttributeValues": {":k": key["k"]}},
        "BatchWriteItem": {"RequestItems": {TABLE: [{"PutRequest": {"Item": each}} for each in items]}},
        "TransactWriteItems": {"TransactItems": [{"Put": {**on, "Item": each}} for each in items]},
        "ExecuteStatement": {"Statement": f"SELECT * FROM {TABLE} WHERE k = ?", "Parameters": [key["k"]]},
    }
