"""Reads the tables of a test from requests and files. It is imported on first use, since reading files takes many modules."""

import os
from collections.abc import Iterable, Mapping

from trinamo.server.init.tables import InitialTable, tell
from trinamo.templates import Declared, Given
from trinamo.templates.initial_data import read_initial


def read_tables(
    tables: Iterable[Declared | InitialTable],
    parameters: Mapping[str, str] | None,
    *,
    shared: bool,
    region: str | None = None,
) -> list[InitialTable]:
    """`region` is that of clients which name none, if not only variables say it. Raises `ValueError` with one line."""
    environment = os.environ if region is None else {**os.environ, "AWS_REGION": region}
    tables = list(tables)
    read = [each for each in tables if isinstance(each, InitialTable)]
    if declared := [each for each in tables if not isinstance(each, InitialTable)]:
        initial = read_initial(declared, Given(parameters or {}, environment), shared=shared)
        tell(initial.notes)
        read += initial.tables
    return read
