"""AWS's regions and endpoints. The usual ones are known here; all others come from botocore."""

import os
import re
from typing import Final

from trinamo.client.aws.profiles import Profile, profile_for_settings
from trinamo.client.aws.with_botocore import botocore_endpoints

Urls = tuple[str, str, str]
"""Of DynamoDB, its streams and its searches."""

_PLAIN_REGION: Final = re.compile(r"(us|eu|ap|sa|ca|me|af|il|mx|cn|us-gov)-[a-z]+-\d+")
_REGION_IN_HOST: Final = re.compile(
    r"(?:^|\.)(?:search-|streams-)?(?:dynamodb|ddb)(?:-fips)?\.([a-z-]+-\d+)\."
)
_DOMAINS: Final = (
    *(".amazonaws.com", ".api.aws", ".amazonaws.com.cn", ".amazonwebservices.com.cn"),
    *(".amazonaws.eu", ".amazonwebservices.eu", ".ic.gov", ".sgov.gov", ".aws.scloud", ".adc-e.uk"),
)
"""Of all partitions, with and without IPv6."""


def is_aws_host(host: str) -> bool:
    """Return whether a host is at AWS. It may be a user's machine or load balancer."""
    return host.rstrip(".").endswith(_DOMAINS)


def region_of_environment() -> str | None:
    """Return the region that the environment names."""
    return os.environ.get("AWS_REGION") or os.environ.get("AWS_DEFAULT_REGION")


def region_of_host(host: str) -> str | None:
    """Return the region in the name of one of DynamoDB's own endpoints, None for every other host."""
    found = _REGION_IN_HOST.search(host) if is_aws_host(host) else None
    return None if found is None else found[1]


def endpoints(region: str, profile: Profile | None = None, *, configured: bool = True) -> Urls:
    """Return the URLs of a region, as AWS's tools find them. May block. Raises `ValueError`.

    Without `configured`, URLs in the environment and the profile do not count.
    """
    profile = profile or profile_for_settings()
    plain = plain_endpoints(region, profile, configured=configured)
    if not isinstance(plain, str):
        return plain
    return botocore_endpoints(region, profile.name if profile.given else None, plain, configured=configured)


def plain_endpoints(region: str, profile: Profile, *, configured: bool) -> Urls | str:
    """Return the URLs of a region, or the reason why only botocore knows them."""
    tables = streams = None
    if configured and not _is_on(profile, "ignore_configured_endpoint_urls"):
        default = os.environ.get("AWS_ENDPOINT_URL")
        if not default and "services" in profile.settings:
            return f"profile {profile.name} has endpoints for services"
        default = default or profile.settings.get("endpoint_url")
        tables = os.environ.get("AWS_ENDPOINT_URL_DYNAMODB") or default
        streams = os.environ.get("AWS_ENDPOINT_URL_DYNAMODB_STREAMS") or default
        if tables and streams:
            return tables, streams, tables
    for setting in ("use_fips_endpoint", "use_dualstack_endpoint"):
        if _is_on(profile, setting):
            return f"{setting} is set"
    if not tables and not _PLAIN_REGION.fullmatch(region):
        return f"{region} is not a Region of a standard AWS partition"
    usual_tables, usual_streams, usual_searches = _usual_endpoints(region)
    return tables or usual_tables, streams or usual_streams, tables or usual_searches


def endpoints_at(url: str, host: str) -> Urls:
    """Return the URLs that belong to one URL. Only a region's usual endpoint leaves streams and searches to other hosts."""
    region = region_of_host(host)
    if region is not None and _PLAIN_REGION.fullmatch(region):
        usual = _usual_endpoints(region)
        if url.rstrip("/") == usual[0]:
            return usual
    return url, url, url


def _usual_endpoints(region: str) -> Urls:
    domain = f"{region}.amazonaws.com.cn" if region.startswith("cn-") else f"{region}.amazonaws.com"
    return (
        f"https://dynamodb.{domain}",
        f"https://streams.dynamodb.{domain}",
        f"https://search-dynamodb.{domain}",
    )


def _is_on(profile: Profile, setting: str) -> bool:
    return (profile.setting(setting) or "").lower() == "true"
