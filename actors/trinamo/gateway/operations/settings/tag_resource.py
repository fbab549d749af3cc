"""TagResource: adds tags to a table or stream, and replaces those with the same keys."""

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
from trinamo.model.requests.shapes import Request, Structure
from trinamo.model.settings.tags import TAGS, tags, with_tags

SHAPE: Final = Structure("TagResourceInput", RESOURCE_ARN, TAGS)


async def _perform(database: Database, caller: Caller, request: Request) -> bytes:
    resource = tagged_resource(database, caller, request)
    if not request.get("Tags"):
        raise validation("Atleast one Tag needs to be provided as Input.")
    new = tags(request["Tags"])
    await find_tagged(database, caller, resource)
    await change_tags(database, resource, lambda spec, now: with_tags(spec, resource.stream, new, now))
    return NOTHING


TAG_RESOURCE: Final = Operation("TagResource", SHAPE, _perform)
