"""0.6.0 could store a value by its annotation, without its serializer. Conditions still find those items."""

from datetime import UTC, datetime
from typing import Annotated

from pydantic import BaseModel, PlainSerializer

from trinamo.client import Attr, connect
from trinamo.testing import cluster

NOON = datetime(2031, 5, 4, 12, tzinfo=UTC)


class Visit(BaseModel):
    id: str
    at: Annotated[datetime, PlainSerializer(lambda it: int(it.timestamp()))]


async def test_a_comparison_matches_the_form_of_the_annotation_and_that_of_the_serializer(autojump_clock):
    async with cluster(nodes=1) as running, connect(running) as db:
        table = db.table("visits")
        await table.create({"id": "S"})
        await table.put({"id": "old", "at": NOON})
        await table.put(Visit(id="new", at=NOON))
        assert {type(each["at"]) async for each in table.scan()} == {str, int}
        matching = [each async for each in table.scan(filter=Attr("at") == NOON, into=Visit)]
    assert sorted((each.id, each.at) for each in matching) == [("new", NOON), ("old", NOON)]
