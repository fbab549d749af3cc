"""Notices in pytest's summary of warnings. `warnings.warn` would raise in a project that runs with `-W error`."""

import warnings

import pytest


def add_notice(config: pytest.Config, text: str) -> None:
    """pytest shows equal notices once, also if they come from several workers."""
    message = warnings.WarningMessage(UserWarning(text), UserWarning, "trinamo", 0)
    config.hook.pytest_warning_recorded.call_historic(
        kwargs={"warning_message": message, "when": "runtest", "nodeid": "", "location": None}
    )
