"""A browser and a server for the tests of the console. Without a working Chromium they are skipped, except in CI."""

import os
import sys
from collections.abc import Iterator
from contextlib import ExitStack

import pytest

from console.browser import Browser, NotStarted, browsing, missing_program
from dynamodb.support.server import Server, serving
from toolchains import REQUIRED


@pytest.fixture(scope="package")
def browser() -> Iterator[Browser]:
    give_up = pytest.fail if os.environ.get(REQUIRED) else pytest.skip
    if (missing := missing_program()) is not None:
        (give_up if sys.platform == "linux" else pytest.skip)(f"{missing} is not installed")  # see .ci/run
    with ExitStack() as stack:
        try:
            opened = stack.enter_context(browsing("--window-size=1200,900"))
        except NotStarted as error:
            give_up(f"Chromium does not start here: {error}")
        yield opened


@pytest.fixture(autouse=True)
def _new_user(request: pytest.FixtureRequest) -> None:
    """Keep the keys and choices of earlier tests out of this one."""
    if "browser" in request.fixturenames:
        request.getfixturevalue("browser").forget()


@pytest.fixture(scope="module")
def server() -> Iterator[Server]:
    with serving() as running:
        yield running
