"""Layers wrap the requests of clients in a fixed order."""

from cluster.clusters import HERE, running
from trinamo.gateway.http.protocol import DYNAMODB, ApiRequest
from trinamo.server.layers.chain import Place


def noting(note):
    async def layer(handle, request):
        request.notes += (note,)
        return await handle(request)

    return layer


async def notes_of_a_request(cluster):
    request = ApiRequest("ListTables", DYNAMODB, {}, HERE.account, HERE.region)
    assert await cluster.handle(request) == b'{"TableNames":[]}'
    return request.notes


async def test_a_request_passes_the_layers_that_are_set_in_the_order_of_their_places(autojump_clock):
    async with running() as cluster:
        cluster.layers.set(Place.CHAOS, noting("chaos"))
        cluster.layers.set(Place.PERMISSIONS, noting("permissions"))
        assert await notes_of_a_request(cluster) == ("permissions", "chaos")
        cluster.layers.set(Place.PERMISSIONS, None)
        assert await notes_of_a_request(cluster) == ("chaos",)


async def test_no_request_passes_a_layer_on_the_fast_path(autojump_clock):
    async with running() as cluster:
        key = [{"AttributeName": "pk", "KeyType": "HASH"}]
        types = [{"AttributeName": "pk", "AttributeType": "S"}]
        table = {"TableName": "orders", "KeySchema": key, "AttributeDefinitions": types}
        await cluster.ask("CreateTable", table | {"BillingMode": "PAY_PER_REQUEST"})
        results = []
        for layer in None, noting("chaos"), None:
            cluster.layers.set(Place.CHAOS, layer)
            get = {"TableName": "orders", "Key": {"pk": {"S": "a"}}}
            await cluster.ask("GetItem", get)  # gives the leader its lease
            request = ApiRequest("GetItem", DYNAMODB, get, "000000000000", "us-east-1")
            cluster.start_fast([(request, results.append)])
        assert results == [b"{}", None, b"{}"]
