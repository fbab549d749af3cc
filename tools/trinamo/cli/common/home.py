"""Keeps a command that names no Region from mistaking a table in us-east-1 for that of the server's project.

Scripts and clients without a Region may keep their own items in us-east-1, so the command cannot choose between the two.
"""

from collections.abc import Callable, Sequence
from typing import Any, Final
from urllib.parse import urlsplit

import click

from trinamo.cli.common.output import warn
from trinamo.cli.common.service import Service, ServiceError, named_region
from trinamo.client.aws.destination import DEFAULT_REGION
from trinamo.client.aws.endpoints import is_aws_host
from trinamo.client.control import ControlClient, ControlRefused

WAIT_S: Final = 5.0
_PATH: Final = "/_trinamo/home"


def missed_regions(url: str, region: str | None, profile: str | None) -> list[str]:
    """Return the Regions whose tables a command misses because nothing names its Region. The home Region is first."""
    parts = urlsplit(url)
    if named_region(url, region, profile) or parts.scheme == "aws" or is_aws_host(parts.hostname or ""):
        return []
    client = ControlClient(url, WAIT_S)
    try:
        home = client.read(client.send("GET", _PATH, {}, b"", None, DEFAULT_REGION), _PATH)
    except ControlRefused, ConnectionError:
        return []  # another engine, or a failure that the command's own request reports
    regions = home.get("separate_regions")
    return list(map(str, regions)) if isinstance(regions, list) else []


def warn_of_missed(regions: Sequence[str], flag: str = "--region") -> None:
    if regions:
        warn(
            f"no Region is set, so this command uses {DEFAULT_REGION}, but the server's project has its tables in "
            f"{' and '.join(regions)}: add {flag} {regions[0]}, or set AWS_REGION"
        )


def check_region(
    default: Service, regions: Sequence[str], tables: Sequence[str], open_in: Callable[[str], Service]
) -> None:
    """Raise `click.UsageError` if a missed Region has another table with one of these names. Warn if that is unknown."""
    if not tables:
        warn_of_missed(regions)
    try:
        for service in map(open_in, regions):
            for table in dict.fromkeys(each for each in tables if not each.startswith("arn:")):
                if _is_separate(table, service, default):
                    raise click.UsageError(
                        f"no Region is set, and the project's table {table} is in {service.region}: "
                        f"add --region {service.region}, or --region {DEFAULT_REGION} for a separate table"
                    )
    except ServiceError:  # a policy may not allow DescribeTable
        warn_of_missed(regions)


def _is_separate(table: str, home: Service, default: Service) -> bool:
    """Whether `home` has a table that `default` reaches neither by an alias nor by a replica."""
    found = _described(home, table)
    if not found or any(each["RegionName"] == default.region for each in found.get("Replicas", ())):
        return False
    return bool(_described(default, table).get("TableId") != found["TableId"])


def _described(service: Service, table: str) -> dict[str, Any]:
    try:
        return dict(service.call("DescribeTable", {"TableName": table})["Table"])
    except ServiceError as error:
        if error.code != "ResourceNotFoundException":
            raise
        return {}
