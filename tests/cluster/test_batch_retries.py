"""A BatchWriteItem frees its decoded items during the writes. Another node must still be able to perform it."""

import orjson
import pytest
from trio.testing import MockClock

from cluster.clusters import HERE, crash, restart, running, spec, until
from trinamo.gateway.http.protocol import DYNAMODB, ApiRequest
from trinamo.model.requests.errors import ApiError

pytestmark = pytest.mark.slow


async def test_a_batch_that_no_leader_accepted_can_be_performed_again(autojump_clock: MockClock) -> None:
    item = {"pk": {"S": "a"}, "map": {"M": {"n": {"N": "1"}}}}
    writes = [{"DeleteRequest": {"Key": {"pk": {"S": "b"}}}}, {"PutRequest": {"Item": item}}]
    parameters = orjson.loads(orjson.dumps({"RequestItems": {HERE.name: writes}}))
    request = ApiRequest("BatchWriteItem", DYNAMODB, parameters, HERE.account, HERE.region)
    async with running(mode="realistic") as cluster:
        gateway = cluster.nodes[0]
        await gateway.database.tables.create(HERE, spec())
        await until(cluster, lambda: gateway.database.tables.get_nowait(HERE) is not None)
        for name in "n2", "n3":
            await crash(cluster, name)
        await until(cluster, lambda: not any(each.core.leads for each in gateway.host.replicas.values()))
        refusal = await cluster.handle(request)
        assert isinstance(refusal, ApiError)
        assert refusal.status == 503
        await restart(cluster, "n2")
        await until(cluster, lambda: gateway.has_quorum_contact)
        assert await cluster.handle(request) == b'{"UnprocessedItems":{}}'
        assert (await cluster.ask("Scan", {"TableName": HERE.name, "ConsistentRead": True}))["Items"] == [
            item
        ]
