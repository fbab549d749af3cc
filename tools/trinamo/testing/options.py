"""What a test asks of the cluster: with the mark, with `mock_dynamodb`, or in the settings of its project."""

import re
from collections.abc import Iterable, Mapping
from os import PathLike
from typing import TYPE_CHECKING, Final, NamedTuple

if TYPE_CHECKING:
    from trinamo.templates import Declared
    from trinamo.testing.in_process import Mode

OPTIONS: Final = "_trinamo_options"
"""The attribute of a decorated function or class. With it the plugin also routes the requests of a test's fixtures."""
PARTITION_LIMIT: Final = 1_000


class Kind(NamedTuple):
    """The options that a running cluster cannot change."""

    mode: "Mode" = "settled"
    account: str | None = None
    throttling: bool = False
    partition_limit: int = PARTITION_LIMIT
    regions: bool = False


class Options(NamedTuple):
    """None means that of the settings. `origin` says where the options were given, for errors."""

    origin: str
    tables: "Iterable[Declared]" = ()
    parameters: Mapping[str, str] | None = None
    mode: "Mode | None" = None
    account: str | None = None
    s3: str | None = None
    """Only the settings have it."""
    throttling: bool | None = None
    partition_limit: int | None = None
    regions: bool | None = None

    def checked(self) -> "Options":
        """Return the options, with tables that can be read again. Raises `ValueError`."""
        if isinstance(self.tables, str | PathLike | Mapping):
            raise ValueError(f"tables of {self.origin} must be a list: tables=[ORDERS]")
        if self.mode not in (None, "settled", "realistic"):
            raise ValueError(f"mode of {self.origin} is settled or realistic, not {self.mode!r}")
        if self.account is not None and not re.fullmatch(r"'[0-9]{12}'", repr(self.account)):
            raise ValueError(f"account of {self.origin} is a string of twelve digits, not {self.account!r}")
        for name, value in ("throttling", self.throttling), ("regions", self.regions):
            if value is not None and not isinstance(value, bool):
                raise ValueError(f"{name} of {self.origin} is True or False, not {value!r}")
        if (limit := self.partition_limit) is not None:
            if type(limit) is not int or not 1 <= limit <= PARTITION_LIMIT:
                raise ValueError(f"partition_limit of {self.origin} is from 1 to 1000, not {limit!r}")
            if not self.throttling:
                raise ValueError(f"partition_limit of {self.origin} needs throttling=True")
        return self._replace(tables=tuple(self.tables))

    def kind(self, otherwise: Kind) -> Kind:
        """Return the kind of cluster that the options ask for. What they leave open is as in `otherwise`."""
        given = {name: getattr(self, name) for name in Kind._fields}
        return otherwise._replace(**{name: value for name, value in given.items() if value is not None})
