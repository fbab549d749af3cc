"""What is written is read back equal, for generated classes."""

import re

import orjson
import pytest
import trio
from hypothesis import HealthCheck, given, settings

from client.generated_classes import CONVERTERS, classes
from trinamo.client import Attr, NotAnAttribute, Set, connect
from trinamo.client.calls.item_requests import ItemRequests
from trinamo.client.codec.codec import Codec


def objects():
    return classes().flatmap(lambda kind: kind.values).filter(is_unambiguous)


def is_unambiguous(written):
    """Return False if a put rejects the object, as when two plain members of a union share a form."""
    try:
        ItemRequests("t", codec=Codec(floats=True, converters=CONVERTERS)).for_put(written)
    except NotAnAttribute as error:
        if not re.search(
            "whose stored forms differ|DynamoDB has no empty set|would be read back as one", str(error)
        ):
            raise
        return False
    return True


@pytest.mark.slow
@given(objects())
def test_an_object_is_loaded_as_it_was_dumped(written):
    codec = Codec(floats=True, converters=CONVERTERS)
    assert codec.loader(type(written))(orjson.loads(orjson.dumps(codec.item(written)))) == written


@pytest.mark.slow
def test_an_object_is_read_as_it_was_put_or_updated(thread_cluster):
    async def create():
        async with connect(thread_cluster.url) as db:
            await db.table("objects").create({"id": "S"})

    async def check(written):
        async with connect(thread_cluster.url, converters=CONVERTERS) as db:
            table, cls = db.table("objects", floats=True), type(written)
            stored = table.codec.item(written)
            await db.put_item(TableName="objects", Item={"id": {"S": "put"}, **stored})
            await table.delete({"id": "set"})
            if not stored:  # only empty sets: the update has only REMOVE, which creates no item
                await table.put({"id": "set"})
            values = {
                each.attribute: getattr(written, name) for name, each in table.codec.fields(cls).items()
            }
            load = table.codec.loader(cls)
            request = table._requests.make(
                key={"id": "set"}, changes=[Set(*each) for each in values.items()], of=cls
            )
            await db.update_item(**request)
            for key in ("put", "set"):
                item = (await db.get_item(TableName="objects", Key={"id": {"S": key}}, ConsistentRead=True))[
                    "Item"
                ]
                del item["id"]  # some models forbid other attributes
                assert load(item) == written
            for name in stored:
                assert (
                    await table.scan(filter=Attr(name) == values[name], into=cls, consistent=True).count()
                    == 2
                )

    @settings(max_examples=25, suppress_health_check=list(HealthCheck), deadline=None)
    @given(objects())
    def sample(written):
        trio.run(check, written)

    thread_cluster.reset()
    trio.run(create)
    sample()
