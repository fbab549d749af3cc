"""Gives the variables of a template the ARNs that its tables, indexes and streams have in the running cluster."""

from collections.abc import Mapping
from typing import TYPE_CHECKING

from trinamo.model.requests.errors import ApiError
from trinamo.model.tables.specs import table_address

if TYPE_CHECKING:
    from trinamo.server.service.cluster import Cluster


async def with_actual_arns(variables: Mapping[str, str], cluster: "Cluster") -> dict[str, str]:
    """Replace the ARN in each variable. A template knows neither the account of `--auth` nor the label of a stream."""
    return {name: await _actual(value, cluster) for name, value in variables.items()}


async def _actual(value: str, cluster: "Cluster") -> str:
    """Return the real ARN for PREFIX:table/NAME, which may go on with /index/NAME or /stream/LABEL."""
    prefix, _, rest = value.partition(":table/")
    name, separator, suffix = rest.partition("/")
    # The ARN has the account and the Region, so their defaults are empty.
    address = table_address(f"{prefix}:table/{name}", "", "")
    try:
        # A `background` request is the server's own. It does not count in the run's usage, and is never throttled.
        described = await cluster.ask("DescribeTable", {"TableName": name}, address.region, background=True)
    except ApiError:  # the command gets the same error when it uses the table
        return value
    table = described["Table"]
    if suffix.startswith("stream/"):
        return str(table.get("LatestStreamArn", value))
    return f"{table.get('TableArn', address.arn)}{separator}{suffix}"
