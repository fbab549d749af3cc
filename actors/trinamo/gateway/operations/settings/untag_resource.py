"""UntagResource: removes tags from a table or stream. Keys that it does not have are ignored."""

from typing import Final

from trinamo.gateway.caller import Caller
from trinamo.gateway.database import Database
from trinamo.gateway.operations.common.operation import Operation
from trinamo.gateway.operations.settings.tags import (
    NOTHING,
    RESOURCE_ARN,
    change_tags,
    find_tagged,
    tagged_resource,
)
from trinamo.model.requests.errors import validation
from trinamo.model.requests.scalar_shapes import String
from trinamo.model.requests.shapes import List, Member, Request, Structure
from trinamo.model.settings.tags import check_keys, tags_of, without_tags

SHAPE: Final = Structure("UntagResourceInput", RESOURCE_ARN, Member("TagKeys", List(String())))


async def _perform(database: Database, caller: Caller, request: Request) -> bytes:
    resource = tagged_resource(database, caller, request)
    keys = request.get("TagKeys")
    if not keys:
        raise validation("Atleast one Tag Key needs to be provided as Input.")
    known = database.tables.known_spec(resource.table)
    check_keys(keys, () if known is None else tags_of(known, resource.stream))
    await find_tagged(database, caller, resource)
    await change_tags(database, resource, lambda spec, now: without_tags(spec, resource.stream, keys, now))
    return NOTHING


UNTAG_RESOURCE: Final = Operation("UntagResource", SHAPE, _perform)
