"""DescribeEndpoints: the host that was asked.

So clients with endpoint discovery, which send their next requests to this host, stay here. The operation has no parameters;
the HTTP server adds the host as `HOST`. Without HTTP, the answer is the host name of DynamoDB in the Region.
"""

from typing import Final

import orjson

from trinamo.gateway.caller import Caller
from trinamo.gateway.database import Database
from trinamo.gateway.operations.common.operation import Operation
from trinamo.model.requests.arns import aws_domain
from trinamo.model.requests.operations import HOST
from trinamo.model.requests.scalar_shapes import String
from trinamo.model.requests.shapes import Member, Request, Structure

SHAPE: Final = Structure("DescribeEndpointsRequest", Member(HOST, String()))
CACHE_MINUTES: Final = 1440  # observed


async def _perform(_database: Database, caller: Caller, request: Request) -> bytes:
    return endpoints_of(request.get(HOST), caller.region)


def endpoints_of(host: str | None, region: str) -> bytes:
    endpoint = {
        "Address": host or f"dynamodb.{region}.{aws_domain(region)}",
        "CachePeriodInMinutes": CACHE_MINUTES,
    }
    return orjson.dumps({"Endpoints": [endpoint]})


DESCRIBE_ENDPOINTS: Final = Operation("DescribeEndpoints", SHAPE, _perform)
