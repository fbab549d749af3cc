"""The settings of another DynamoDB endpoint: that of `--upstream` or of `--compare`."""

import os
import re
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from typing import Final
from urllib.parse import urlsplit

import attrs

from trinamo.model.requests.signing import Credentials

_AWS: Final = re.compile(r"aws://[a-z]+(-[a-z]+)+-[0-9]+/?")
_FORMS: Final = "http(s)://HOST[:PORT] or aws://REGION"
DELAY_VARIABLE: Final = "TRINAMO_STREAM_DELAY"
_DELAY_MAX_S: Final = 3_600.0


@attrs.frozen(kw_only=True)
class Remote:
    """An endpoint, and what a run may do there. Raises `ValueError` for an invalid target."""

    target: str
    allow_writes: bool = False
    """Whether a run may change more than the tables that it has created, also if the endpoint is not on loopback."""
    temporary: bool = False
    """Whether the run's tables have a prefix that clients do not see, and are removed at its end."""
    answer_s: float = 25.0
    """The time for an answer. SDKs wait for 30 to 60 seconds, and should get our error before their own."""
    credentials: Credentials | None = attrs.field(default=None, repr=False)
    """By default they are found as `trinamo.client` finds them."""
    region: str | None = None
    records: Path | None = None
    """The directory with the records of runs. By default it is the user's (`trinamo.server.upstream.record`)."""
    wall: Callable[[], float] | None = None
    """The time for signatures, if the time of the process may be frozen."""

    def __attrs_post_init__(self) -> None:
        if "@" in self.target or "?" in self.target:  # the message must not show a password
            raise ValueError(f"takes {_FORMS}; credentials come from AWS_ACCESS_KEY_ID or a profile")
        if not _AWS.fullmatch(self.target) and not _is_url(self.target):
            raise ValueError(f"takes {_FORMS}, not {self.target!r}")

    @property
    def is_loopback(self) -> bool:
        from trinamo.gateway.http.web_pages import (
            is_loopback,  # a `Config` is made before the server is imported
        )

        parts = urlsplit(self.target)
        return parts.scheme != "aws" and is_loopback(parts.hostname or "")

    @property
    def writes_anywhere(self) -> bool:
        """Whether a run may change more than the tables that it has created."""
        return self.allow_writes or self.is_loopback

    def is_port(self, port: int) -> bool:
        """Whether it is this port of this machine."""
        parts = urlsplit(self.target)
        is_here = self.is_loopback or parts.hostname in ("0.0.0.0", "::")
        return is_here and (parts.port or (443 if parts.scheme == "https" else 80)) == port


def configured_stream_delay_s() -> float | None:
    """Return how late the user says that another engine's streams are. Raises `ValueError`."""
    if not (given := os.environ.get(DELAY_VARIABLE)):
        return None
    with suppress(ValueError):
        if 0 <= float(given) <= _DELAY_MAX_S:
            return float(given)
    raise ValueError(
        f"{DELAY_VARIABLE} must be a number of seconds from 0 to {_DELAY_MAX_S:.0f}, not {given!r}"
    )


def _is_url(target: str) -> bool:
    try:
        parts = urlsplit(target)
        has_address = bool(parts.hostname) and parts.port != 0
    except ValueError:
        return False
    is_plain = target.isascii() and target.isprintable() and " " not in target and "#" not in target
    return parts.scheme in ("http", "https") and has_address and parts.path in ("", "/") and is_plain
