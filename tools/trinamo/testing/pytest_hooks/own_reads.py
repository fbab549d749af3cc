"""Ends the reads of `trinamo.client` with their test, so that no put depends on an earlier test."""

from typing import Any

import pytest

from trinamo.testing.patches import client_reads


class OwnReads:
    """The reads of a fixture with a wider scope stay, because each of its tests may put their objects."""

    def __init__(self) -> None:
        self._start = 0

    @pytest.hookimpl(tryfirst=True)
    def pytest_runtest_setup(self) -> None:
        self._start = client_reads.present()

    @pytest.hookimpl(hookwrapper=True)
    def pytest_fixture_setup(self, fixturedef: "pytest.FixtureDef[Any]") -> Any:
        yield
        if fixturedef.scope != "function":
            self._start = client_reads.present()

    @pytest.hookimpl(hookwrapper=True)
    def pytest_runtest_teardown(self) -> Any:
        yield
        client_reads.take_back(self._start)
