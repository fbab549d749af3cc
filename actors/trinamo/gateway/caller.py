"""Who sends a request."""

import re
from typing import Final, NamedTuple

from trinamo.model.requests import arns

DEFAULT_ACCOUNT: Final = arns.DEFAULT_ACCOUNT
DEFAULT_REGION: Final = "us-east-1"
REGION_NAME: Final = re.compile(r"[A-Za-z0-9_-]{1,64}")  # any word: local clients use `local` and `localhost`


class Caller(NamedTuple):
    """The account and region whose tables a request means."""

    account: str
    region: str
