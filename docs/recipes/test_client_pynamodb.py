"""Entities share a table with PynamoDB (docs/client/existing-tables.md)."""

import asyncio
from dataclasses import dataclass, field, replace
from datetime import UTC, datetime
from typing import Annotated, Any

import pytest
from pynamodb import attributes
from pynamodb.exceptions import PutError
from pynamodb.models import Model

from trinamo.client import Add, Key, OmitNone, Set, connect, formats

DAYS = [datetime(2026, 3, day, 10, tzinfo=UTC) for day in (1, 2, 3, 4)]
EXPIRY = datetime(2100, 1, 1, tzinfo=UTC)


class PostModel(Model):
    class Meta:
        table_name = "posts"
        region = "us-east-1"
        billing_mode = "PAY_PER_REQUEST"

    user = attributes.UnicodeAttribute(hash_key=True)
    at = attributes.UTCDateTimeAttribute(range_key=True)
    style = attributes.JSONAttribute()
    expires = attributes.TTLAttribute()
    title = attributes.UnicodeAttribute(null=True)
    tags = attributes.UnicodeSetAttribute(null=True)
    version = attributes.VersionAttribute()
    image = attributes.BinaryAttribute(legacy_encoding=False, null=True)


@dataclass
class Post:
    user: str
    at: Annotated[datetime, formats.PynamoDateTime]  # UTCDateTimeAttribute
    style: Annotated[dict[str, Any], formats.JsonText]  # JSONAttribute
    expires: Annotated[datetime, formats.PynamoTTL]  # TTLAttribute
    title: Annotated[str | None, OmitNone] = None  # null=True
    tags: set[str] = field(default_factory=set)
    version: int = 0  # VersionAttribute
    others: dict[str, Any] = field(default_factory=dict)


async def edit(url: str) -> None:
    async with connect(url) as db:
        table = db.table("posts")
        posts = table.entity(Post, key={"user": "{user}", "at": "{at}"}, version="version", extra="others")
        report = await posts.verify()
        assert report, str(report)
        first = await posts.get(user="ann", at=DAYS[0], consistent=True)
        assert first == Post("ann", DAYS[0], {"size": 1}, EXPIRY, version=1, others={"image": b"\xff"})
        second, third = await posts.query(Key("at") > DAYS[0], user="ann", consistent=True).all()
        await posts.put(replace(first, title="Hello"))
        await posts.update(second, Set("style", {"size": 2}), Add("tags", {"new"}))
        await posts.delete(third)
        await posts.create(Post("ann", DAYS[3], {}, EXPIRY))


@pytest.mark.slow
def test_pynamodb_reads_what_entities_wrote_in_its_table(dynamodb_url, monkeypatch):
    monkeypatch.setattr(PostModel.Meta, "host", dynamodb_url, raising=False)
    monkeypatch.setattr(PostModel, "_connection", None)
    PostModel.create_table(wait=True)
    written = [PostModel("ann", at, style={"size": 1}, expires=EXPIRY, image=b"\xff") for at in DAYS[:3]]
    for post in written:
        post.save()

    asyncio.run(edit(dynamodb_url))

    found = PostModel.query("ann", consistent_read=True)
    assert [(p.at, p.style, p.title, p.tags, p.image, p.version) for p in found] == [
        (DAYS[0], {"size": 1}, "Hello", None, b"\xff", 2),
        (DAYS[1], {"size": 2}, None, {"new"}, b"\xff", 2),
        (DAYS[3], {}, None, None, None, 1),
    ]
    assert PostModel.get("ann", DAYS[3], consistent_read=True).expires == EXPIRY
    with pytest.raises(PutError, match="ConditionalCheckFailed"):
        written[0].save()
