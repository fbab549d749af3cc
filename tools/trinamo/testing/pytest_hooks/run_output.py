"""Keeps only the last run's output in pytest's report of a simulated test.

`simulate` runs a test many times, and pytest would show the output and the logs of all runs. After a failure, the last run is
the one whose timeline the report shows.
"""

from collections.abc import Callable

import pytest


def mark_output(item: pytest.Item) -> Callable[[], None]:
    """Return a function that drops what pytest has captured since this call. The fixture `caplog` keeps its records."""
    plugins = item.config.pluginmanager
    capture = plugins.get_plugin("capturemanager")
    log = getattr(plugins.get_plugin("logging-plugin"), "report_handler", None)
    if capture is not None:
        # Reading empties the capture. So put the earlier output into the report now, where `drop` cannot reach it.
        for name, text in zip(("stdout", "stderr"), capture.read_global_capture(), strict=True):
            item.add_report_section("call", name, text)
    records, characters = (0, 0) if log is None else (len(log.records), log.stream.tell())

    def drop() -> None:
        if capture is not None:
            capture.read_global_capture()
        if log is not None:
            del log.records[records:]
            log.stream.seek(characters)
            log.stream.truncate()

    return drop
