"""ListTagsOfResource: the tags of a table or stream. One answer has them all, so NextToken is ignored."""

from typing import Final

import orjson

from trinamo.gateway.caller import Caller
from trinamo.gateway.database import Database
from trinamo.gateway.operations.common.operation import Operation
from trinamo.gateway.operations.settings.tags import (
    RESOURCE_ARN,
    find_tagged,
    tagged_resource,
)
from trinamo.model.requests.errors import tagged_resource_not_found
from trinamo.model.requests.scalar_shapes import String
from trinamo.model.requests.shapes import Member, Request, Structure
from trinamo.model.settings.tags import listed_tags
from trinamo.model.tables.specs import TableStatus

SHAPE: Final = Structure("ListTagsOfResourceInput", RESOURCE_ARN, Member("NextToken", String()))


async def _perform(database: Database, caller: Caller, request: Request) -> bytes:
    resource = tagged_resource(database, caller, request)
    table = await find_tagged(database, caller, resource)
    if table.status is TableStatus.DELETING:
        raise tagged_resource_not_found(resource.arn)
    listed = sorted(listed_tags(table.spec, resource.stream, table.as_of), key=lambda tag: tag.key)
    return orjson.dumps({"Tags": [{"Key": tag.key, "Value": tag.value} for tag in listed]})


LIST_TAGS_OF_RESOURCE: Final = Operation("ListTagsOfResource", SHAPE, _perform)
