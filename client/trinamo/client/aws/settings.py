"""Settings of AWS's tools that the client follows only in part, because programs rely on its own defaults.

1. A setting can raise a limit of the client. It never lowers one.
2. A URL target does not take the Region of a profile.

Where a setting is not followed, one line in the log says so.
"""

import functools
import math

from trinamo.client.aws.endpoints import region_of_environment, region_of_host
from trinamo.client.aws.profiles import Profile, profile_for_settings
from trinamo.client.network.origin import Origin
from trinamo.client.retries import Policy


def number_of(profile: Profile, name: str) -> float | None:
    """Return a setting that is a positive number, or None if it is not set or invalid."""
    text = profile.setting(name)
    if text is None:
        return None
    try:
        number = float(text)
    except ValueError:
        number = 0.0
    if 0 < number < math.inf:
        return number
    warn_once(f"{name} (AWS_{name.upper()}) is ignored: it must be a positive number, not {text!r}")
    return None


def default_retries(profile: str | None) -> Policy:
    """Return the policy of a client that was given none."""
    default = Policy()
    attempts = math.ceil(number_of(profile_for_settings(profile), "max_attempts") or default.tries_max)
    if attempts >= default.tries_max:
        return Policy(tries_max=attempts)
    warn_once(
        f"max_attempts (AWS_MAX_ATTEMPTS) is {attempts}, but this client makes up to {default.tries_max} attempts;"
        f" for fewer, pass retries=Policy(tries_max={attempts}) to connect"
    )
    return default


def warn_of_unused_region(origin: Origin, used: str, profile: str | None) -> None:
    """Log it if a URL target uses the default Region, where boto3 would use that of the profile."""
    if region_of_host(origin.host) or region_of_environment():
        return
    selected = profile_for_settings(profile)
    region = selected.settings.get("region")
    if region and region != used:
        warn_once(
            f"requests to {origin} use the tables of {used}, but profile {selected.name} has the Region {region};"
            f' to choose, pass region="{region}" or region="{used}" to connect'
        )


@functools.lru_cache(maxsize=256)
def warn_once(line: str) -> None:
    """Log a warning, unless it was logged before."""
    import logging

    logging.getLogger("trinamo.client").warning("%s", line)
