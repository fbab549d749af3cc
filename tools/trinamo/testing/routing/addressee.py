"""Who would have responded to a request before `--trinamo`."""

from enum import Enum, auto
from typing import NamedTuple


class Moto(NamedTuple):
    server: str = ""
    """The name of moto's server in another process, or "" for this process."""


class NotMoto(Enum):
    AWS = auto()
    """The request names no endpoint, and no mock of moto is started."""
    OTHER = auto()
    """The request names another endpoint, or the run has no `--trinamo`."""


Addressee = Moto | NotMoto
