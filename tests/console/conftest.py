"""A browser and a server for the tests of the console. They are skipped where Chromium or its driver is not installed."""

from collections.abc import Iterator
from contextlib import ExitStack

import pytest

from console.browser import Browser, NotStarted, browsing, missing_program
from dynamodb.support.server import Server, serving


@pytest.fixture(scope="package")
def browser() -> Iterator[Browser]:
    if (missing := missing_program()) is not None:
        pytest.skip(f"{missing} is not installed")
    with ExitStack() as stack:
        try:
            opened = stack.enter_context(browsing("--window-size=1200,900"))
        except NotStarted as error:
            pytest.skip(f"Chromium does not start here: {error}")
        yield opened


@pytest.fixture(scope="module")
def server() -> Iterator[Server]:
    with serving() as running:
        yield running
