"""Tells a user who names no Region that the server's project is elsewhere.

Such a command stays in us-east-1, where scripts and clients without a Region may keep their items. Only an export
leaves an empty table there for the one with the items.
"""

from collections.abc import Callable, Sequence
from typing import Final
from urllib.parse import urlsplit

from trinamo.cli.common.output import warn
from trinamo.cli.common.service import Service, ServiceError
from trinamo.client.aws.destination import DEFAULT_REGION
from trinamo.client.aws.endpoints import is_aws_host, region_of_environment
from trinamo.client.control import ControlClient, ControlRefused

WAIT_S: Final = 5.0
_PATH: Final = "/_trinamo/home"


def missed_regions(url: str, region: str | None) -> list[str]:
    """Return the Regions whose tables a command misses because nothing names its Region. The home Region is first."""
    parts = urlsplit(url)
    if region or region_of_environment() or parts.scheme == "aws" or is_aws_host(parts.hostname or ""):
        return []
    client = ControlClient(url, WAIT_S)
    try:
        home = client.read(client.send("GET", _PATH, {}, b"", None, DEFAULT_REGION), _PATH)
    except (ControlRefused, ConnectionError):
        return []  # another engine, or a failure that the command's own request reports
    regions = home.get("separate_regions")
    return list(map(str, regions)) if isinstance(regions, list) else []


def warn_of_missed(regions: Sequence[str], flag: str = "--region") -> None:
    if regions:
        warn(
            f"no Region is set, so this command uses {DEFAULT_REGION}, but the server's project has its tables in "
            f"{' and '.join(regions)}: add {flag} {regions[0]}, or set AWS_REGION"
        )


def service_with_items(
    default: Service, regions: Sequence[str], table: str, open_in: Callable[[str], Service]
) -> Service:
    """Return the service of the first missed Region in which a table has items, if the table of `default` is empty."""
    if regions and _count_one(default, table) == 0:
        for service in map(open_in, regions):
            if _count_one(service, table):
                warn(
                    f"no Region is set, and {table} is empty in {DEFAULT_REGION}, so this command uses {service.region}"
                )
                return service
    warn_of_missed(regions)
    return default


def _count_one(service: Service, table: str) -> int | None:
    """Return 1 if a table has items, 0 if it is empty, and None if it cannot be read."""
    try:
        return int(service.call("Scan", {"TableName": table, "Limit": 1, "ConsistentRead": True})["Count"])
    except ServiceError:
        return None
