"""Deprecated: `load` of a cluster reads declarations of tables, and creates them."""

from collections.abc import Iterator
from typing import Any

from trinamo.templates import Declared, Given, read_declaration
from trinamo.templates.settings import TIME_TO_LIVE, split_request

__all__ = ["Declared", "requests"]


def requests(declared: Declared) -> Iterator[dict[str, Any]]:
    """Yield the CreateTable requests of a declaration, or of the file at a path. Raises `ValueError`."""
    for _, request, *_ in read_declaration(declared, Given({})).tables:
        creation, _ = split_request(request)
        yield creation | {name: request[name] for name in request.keys() & {TIME_TO_LIVE}}
