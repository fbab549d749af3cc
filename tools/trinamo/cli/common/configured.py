"""Finds settings of AWS's tools that would send a request elsewhere than a command does.

A command never follows a profile's endpoint, because that may be production.
"""

import os
from typing import Final
from urllib.parse import urlsplit

import click
from click.core import ParameterSource

from trinamo.cli.common.output import warn

DEFAULT_URL: Final = "http://127.0.0.1:8000"
_IGNORE_URLS: Final = "ignore_configured_endpoint_urls"
_THIS_MACHINE: Final = ("127.0.0.1", "localhost", "::1", "0.0.0.0")


def check_endpoint(url: str, source: ParameterSource | None, profile: str | None, *, writes: bool) -> None:
    """Refuse a write to the default server if the profile names another, and warn of a read. Raises `click.UsageError`."""
    if source not in (ParameterSource.DEFAULT, ParameterSource.ENVIRONMENT) or os.environ.get("TRINAMO_URL"):
        return
    from trinamo.client.aws.profiles import dynamodb_endpoint, profile_for_settings

    selected = profile_for_settings(profile)
    ignores_urls = (selected.setting(_IGNORE_URLS) or "").lower() == "true"
    if source == ParameterSource.ENVIRONMENT:
        if ignores_urls and not _is_default(url):
            warn(
                f"this command uses {_without_user(url)} from AWS's variables, although {_IGNORE_URLS} is true: "
                "choose with --endpoint or TRINAMO_URL"
            )
        return
    named = None if ignores_urls else dynamodb_endpoint(selected)
    if named is None or _is_default(named):
        return
    conflict = f"the AWS profile {selected.name} has the endpoint {_without_user(named)}, but"
    if writes:
        raise click.UsageError(
            f"{conflict} the default is {url}, so nothing was changed: choose with --endpoint or TRINAMO_URL"
        )
    warn(f"{conflict} this command reads {url}: choose with --endpoint or TRINAMO_URL")


def warn_of_profile_region(profile: str, region: str) -> None:
    """Warn if the profile of `--profile` has another Region than the default that a command uses."""
    from trinamo.client.aws.endpoints import region_of_environment
    from trinamo.client.aws.profiles import profile_for_settings

    named = profile_for_settings(profile).settings.get("region")
    if named and named != region and not region_of_environment():
        warn(
            f"the AWS profile {profile} has the Region {named}, but this command uses {region}: choose with --region"
        )


def _is_default(url: str) -> bool:
    try:
        parts = urlsplit(url)
        return parts.hostname in _THIS_MACHINE and parts.port == 8000 and not parts.path.strip("/")
    except ValueError:
        return False


def _without_user(url: str) -> str:
    scheme, slashes, rest = url.rpartition("//")
    return f"{scheme}{slashes}{rest.rpartition('@')[2]}"
