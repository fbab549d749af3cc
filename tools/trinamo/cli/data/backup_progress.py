"""Waits for a backup or a restore. A cluster says how many items it has copied; AWS does not, so there it is a spinner."""

import os
import sys
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any, Final

import click

from trinamo.cli.common.control import control_request
from trinamo.cli.common.output import outlasting_ctrl_c
from trinamo.cli.common.target import Target

POLL_SECONDS: Final = 0.1
POLL_SECONDS_MAX: Final = 5.0  # AWS allows ten calls a second for a whole account
_CONTROL_SECONDS_MAX: Final = 5.0

Show = Callable[[int, int | None], None]
"""Shows the number of items so far, and their total if it is known."""


def control_view(target: Target, name: str) -> dict[str, Any]:
    """Return the answer to a GET request of the control API, or {} if the service has none or refuses it."""
    if target.is_aws:
        return {}
    token = os.environ.get("TRINAMO_CONTROL_TOKEN")
    try:
        answer = control_request(target.endpoint, token, "GET", name, seconds_max=_CONTROL_SECONDS_MAX)
    except click.ClickException:
        return {}
    return answer if isinstance(answer, dict) else {}


def wait_for_copy(target: Target, what: str, arn: str, is_done: Callable[[], bool]) -> None:
    """Return when the backup or table with this ARN is complete. That may take hours, so only Ctrl-C ends the wait earlier."""
    pause = POLL_SECONDS
    with outlasting_ctrl_c(f"the copy ({what})"), _display(what) as show:
        while True:
            copies = control_view(target, "backups").get("copies", ()) if sys.stderr.isatty() else ()
            copy = next((each for each in copies if each["arn"] == arn), None)
            if copy is not None:
                show(copy["items"] or 0, copy["source_items"])
            elif is_done():
                return
            else:
                pause = min(1.5 * pause, POLL_SECONDS_MAX)
            time.sleep(pause)


@contextmanager
def _display(what: str) -> Iterator[Show]:
    if not sys.stderr.isatty():
        yield lambda items, total: None
        return
    from rich.console import Console
    from rich.progress import BarColumn, Progress, SpinnerColumn, TextColumn, TimeElapsedColumn

    title = SpinnerColumn(), TextColumn("{task.description}", markup=False)
    with Progress(*title, TimeElapsedColumn(), console=Console(stderr=True), transient=True) as progress:
        task = progress.add_task(what, total=None)

        def show(items: int, total: int | None) -> None:
            # The total is the size of the source now, and at the moment of the copy it may have been larger.
            total = max(items, total or 0)
            progress.columns = (
                *title,
                BarColumn(),
                TextColumn(f"{items:,} of {total:,} items"),
                TimeElapsedColumn(),
            )
            progress.update(task, completed=items, total=total or None)

        yield show
