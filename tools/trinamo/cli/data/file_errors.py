"""Reports what is wrong with a file as the error of a command."""

from collections.abc import Iterator
from contextlib import contextmanager

import click


@contextmanager
def file_errors() -> Iterator[None]:
    """Turn a `FileError` into click's error."""
    from trinamo.formats.errors import FileError
    from trinamo.item_files.changes import WrongOptions

    try:
        yield
    except WrongOptions as error:
        raise click.UsageError(error.message) from None
    except FileError as error:
        raise click.ClickException(error.message) from None
