"""The settings of AWS's tools that apply to every target: the Region and the number of attempts."""

import functools
import math

from trinamo.client.aws.endpoints import region_of_environment
from trinamo.client.aws.profiles import Profile
from trinamo.client.retries import Policy


def default_region(profile: Profile) -> str | None:
    """Return the Region of a client whose arguments name none."""
    return region_of_environment() or profile.settings.get("region") or None


def default_retries(profile: Profile) -> Policy:
    """Return the policy of a client that was given none. Raises `ValueError`."""
    text = profile.setting("max_attempts")
    if text is None:
        return Policy()
    if not text.strip().isdecimal():
        raise ValueError(
            f"max_attempts (AWS_MAX_ATTEMPTS) must be a whole number, not {text!r}: correct it, or pass retries="
        )
    return Policy(tries_max=max(1, int(text)))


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


@functools.lru_cache(maxsize=256)
def warn_once(line: str) -> None:
    """Log a warning, unless it was logged before."""
    import logging

    logging.getLogger("trinamo.client").warning("%s", line)
