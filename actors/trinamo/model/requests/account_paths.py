"""The path of an endpoint that selects an account, as in `http://localhost:8000/_account/111111111111`."""

import re
from typing import Final

PREFIX: Final = "/_account/"
PATH: Final = re.compile(PREFIX + r"([0-9]{12})(?:/|$)")


def is_endpoint_path(path: str) -> bool:
    """Whether an endpoint's URL may have this path."""
    return path in ("", "/") or PATH.fullmatch(path) is not None
