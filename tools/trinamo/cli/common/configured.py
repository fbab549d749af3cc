"""Finds settings of AWS's tools that would send a request elsewhere than a command does.

A command never follows a profile's endpoint, because that may be production.
"""

import os
from typing import Final
from urllib.parse import urlsplit

import click
from click.core import ParameterSource

DEFAULT_URL: Final = "http://127.0.0.1:8000"
_IGNORE_URLS: Final = "ignore_configured_endpoint_urls"
_CHOOSE: Final = "choose with --endpoint or TRINAMO_URL"
_THIS_MACHINE: Final = ("127.0.0.1", "localhost", "::1", "0.0.0.0")


def check_endpoint(url: str, source: ParameterSource | None, profile: str | None) -> None:
    """Raise `click.UsageError` if AWS's settings name another server than `url`, and the user has not chosen."""
    if source not in (ParameterSource.DEFAULT, ParameterSource.ENVIRONMENT) or os.environ.get("TRINAMO_URL"):
        return
    from trinamo.client.aws.profiles import dynamodb_endpoint, profile_for_settings

    selected = profile_for_settings(profile)
    ignores_urls = (selected.setting(_IGNORE_URLS) or "").lower() == "true"
    if source == ParameterSource.ENVIRONMENT:
        if ignores_urls and not _is_default(url):
            raise click.UsageError(
                f"AWS's variables name {_without_user(url)}, but {_IGNORE_URLS} is true: {_CHOOSE}"
            )
    elif not ignores_urls and (named := dynamodb_endpoint(selected)) and not _is_default(named):
        raise click.UsageError(
            f"the AWS profile {selected.name} has the endpoint {_without_user(named)}, but the default is {url}: {_CHOOSE}"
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
