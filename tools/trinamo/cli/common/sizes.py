"""The type of options that take a size, such as `256MiB`."""

from typing import Any, Final

import click

from trinamo.base.byte_sizes import parse_size


def _read_size(value: Any) -> int:
    try:
        return int(value)  # what takes the size rejects a negative number, and names its range
    except ValueError:
        pass
    try:
        return parse_size(value)
    except ValueError as error:
        raise click.BadParameter(str(error)) from None


SIZE: Final = click.types.FuncParamType(_read_size)
SIZE.name = "size"
