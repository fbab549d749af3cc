"""Marks the tests that download packages, so that `-m "not network"` leaves them out. No quick test may be among them."""

import pytest


def pytest_itemcollected(item):
    # Toolchains download from their registries. pytest's cache holds the libraries of `testing.chaos.chaos_runs.installed`.
    if item.get_closest_marker("toolchain") or "cache" in getattr(item, "fixturenames", ()):
        item.add_marker(pytest.mark.network)


def check_tier(item):
    marks = {each.name for each in item.iter_markers()}
    assert "network" not in marks or marks & {"slow", "soak"}, "a test that downloads packages must be slow"
