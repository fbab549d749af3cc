"""Creates the tables of a test from requests and files. It is imported on first use, since reading files takes many modules."""

import os
from collections.abc import Iterable, Mapping

from trinamo.server.init.loader import InitialLoader
from trinamo.server.init.tables import tell
from trinamo.templates import Declared, Given
from trinamo.templates.initial_data import read_initial


async def load_tables(
    loader: InitialLoader,
    tables: Iterable[Declared],
    parameters: Mapping[str, str] | None,
    *,
    shared: bool,
    region: str | None = None,
) -> None:
    """`region` is that of clients which name none, if not only variables say it. Raises `ValueError` with one line."""
    environment = os.environ if region is None else {**os.environ, "AWS_REGION": region}
    initial = read_initial(tables, Given(parameters or {}, environment), shared=shared)
    tell(initial.notes)
    await loader.load(initial.tables)
