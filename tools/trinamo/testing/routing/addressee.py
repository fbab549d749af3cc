"""The addressee of a request: who would have responded to it without `--trinamo`.

With that option, the cluster responds in place of all of them. It needs the addressee to choose the data: what was written for
moto ends when moto resets, while other data stays (`testing/shared/scopes.py`).
"""

from enum import Enum, auto
from typing import NamedTuple


class Moto(NamedTuple):
    """A mock of moto, or moto's server."""

    server: str = ""
    """The name of moto's server in another process, or "" for this process."""


class NotMoto(Enum):
    AWS = auto()
    """The request names no endpoint, and no mock of moto is started."""
    OTHER = auto()
    """The request names another endpoint, or the run has no `--trinamo`."""


Addressee = Moto | NotMoto
