"""Asks Application Auto Scaling whether it scales a table. The client speaks only DynamoDB's own protocol."""

from typing import Final

import attrs

from trinamo.client.aws.endpoints import region_of_host
from trinamo.client.aws.http import HttpTransport
from trinamo.client.errors import ClientError, error_of
from trinamo.client.network.http_client import EXCHANGE_ERRORS, HttpClient
from trinamo.client.network.origin import Origin
from trinamo.client.network.transport import dump, load
from trinamo.copying.definitions import Table, Warn
from trinamo.model.requests.operations import AUTO_SCALING, AUTO_SCALING_SIGNING_NAME
from trinamo.model.requests.signing import sign, stamp

ANSWER_S_MAX: Final = 10.0
_OPERATION: Final = "DescribeScalableTargets"


def scaling_origin(tables: Origin) -> Origin:
    """Return where Application Auto Scaling is for an endpoint of DynamoDB. Other servers have it on the same port, if at all."""
    if (region := region_of_host(tables.host)) is None:
        return tables
    domain = "amazonaws.com.cn" if region.startswith("cn-") else "amazonaws.com"
    return attrs.evolve(tables, host=f"{AUTO_SCALING_SIGNING_NAME}.{region}.{domain}")


async def is_auto_scaled(transport: HttpTransport, table: Table, warn: Warn) -> bool:
    """Return whether a table or one of its GSIs has a scalable target. `transport` has just described the table."""
    if not (table.described.get("ProvisionedThroughput") or {}).get("ReadCapacityUnits"):
        return False
    origin = scaling_origin(transport.destination.tables)
    try:
        return await _has_targets(transport, origin, table)
    except (ClientError, *EXCHANGE_ERRORS) as error:
        code = getattr(error, "code", "")
        # Other servers reject the unknown service in many ways.
        if origin != transport.destination.tables or code == "AccessDeniedException":
            warn(
                f"{table.name} may have auto scaling, which is not copied: {_OPERATION} failed: {code or error}"
            )
        return False


async def _has_targets(transport: HttpTransport, origin: Origin, table: Table) -> bool:
    assert transport.signer is not None
    environment, resource = table.caller.environment, f"table/{table.name}"
    indexes = table.described.get("GlobalSecondaryIndexes") or ()
    ids = [resource, *(f"{resource}/index/{each['IndexName']}" for each in indexes)]
    body = dump({"ServiceNamespace": "dynamodb", "ResourceIds": ids})
    headers = {
        "host": str(origin),
        "content-type": "application/x-amz-json-1.1",
        "x-amz-target": f"{AUTO_SCALING}.{_OPERATION}",
    }
    region, now = transport.destination.region, stamp(environment.wall())
    signed = sign(headers, body, transport.signer, region, now, service=AUTO_SCALING_SIGNING_NAME)
    response = await HttpClient(environment, keep=False).exchange(
        origin, signed, body, seconds_max=ANSWER_S_MAX
    )
    if response.status != 200:
        raise error_of(response.status, response.body)
    return bool(load(_OPERATION, response.body).get("ScalableTargets"))
