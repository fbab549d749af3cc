"""`trinamo dev --demo`: runs `trinamo.demo` beside the server, as an ordinary client of its HTTP port."""

import shutil
import sys
import sysconfig
from collections.abc import Awaitable, Callable, Mapping
from contextlib import suppress
from typing import Any, Final

import click
import trio

from trinamo.base.commands import ServerCommands
from trinamo.base.text import printable
from trinamo.cli.serve.demo_events import ClusterEvents
from trinamo.cli.serve.server import local_url
from trinamo.client import ClientError, Credentials, ResourceNotFound, connect
from trinamo.client.control import ControlClient, ControlRefused
from trinamo.demo import service
from trinamo.demo.tables import BY_TICKER, TRADES
from trinamo.server.launch.serve import single_cause

Ready = Callable[[str], None]

PARTITIONS: Final = 3
WATCH_INTERVAL_S: Final = 0.5
_STATUS_MAX_S: Final = 30.0
_FAILURES_BEFORE_REPORT: Final = 10  # the port is also closed while the server stops
_NODES_MIN: Final = 3
_WILDCARDS: Final = {"0.0.0.0", "::"}
_LOCAL_HOSTS: Final = {"localhost", "127.0.0.1", "::1", *_WILDCARDS}
_REJECTED: Final = {
    "keeps its made-up trades in memory": ("--data",),
    "uses only its own server": ("--upstream", "--compare", "--s3", "--kinesis-endpoint"),
    "has its own tables and handler": ("--init", "--function", "--trigger"),
    "runs in one process": ("--processes",),
    "has no access key": ("--auth",),
}


def demo_values(values: Mapping[str, Any]) -> dict[str, Any]:
    """Return the values of `dev_options` for the demo. Raises `click.UsageError`."""
    options = click.get_current_context().command.params
    given = {flag for option in options if values.get(option.name or "") for flag in option.opts}
    for reason, flags in _REJECTED.items():
        if rejected := given.intersection(flags):
            raise click.UsageError(f"--demo cannot be used with {min(rejected)}, because the demo {reason}")
    if values["nodes"] is not None and values["nodes"] < _NODES_MIN:
        raise click.UsageError(f"--demo needs --nodes {_NODES_MIN} or more, to survive a crash")
    if not _LOCAL_HOSTS.issuperset(values["hosts"]):
        raise click.UsageError("--demo needs --host 127.0.0.1 or 0.0.0.0, because it connects over loopback")
    if _WILDCARDS.intersection(values["hosts"]) and not values["control_token"]:
        raise click.UsageError("--demo needs --control-token with this --host, for the crash and the split")
    partitions = PARTITIONS if values["partitions"] is None else values["partitions"]
    # With --shared, every terminal and SDK finds the tables, whatever its account and Region.
    return {**values, "shared": True, "partitions": partitions}


async def serve_with_demo(serve: Callable[[Ready], Awaitable[None]], ready: Ready, has_token: bool) -> None:
    """Run the demo from the server's ready line until the server stops."""

    def start_demo(line: str) -> None:
        ready(line)
        url = local_url(line)
        nursery.start_soon(_run_demo, url, has_token)
        nursery.start_soon(_report_events, url)

    try:
        async with trio.open_nursery() as nursery:
            await serve(start_demo)
            nursery.cancel_scope.cancel()
    except BaseExceptionGroup as group:
        raise single_cause(group) from group


async def _run_demo(url: str, has_token: bool) -> None:
    try:
        async with connect(url, credentials=Credentials("demo", "demo"), region="us-east-1") as db:
            await service.run(db, _report, loaded=lambda: _print(_things_to_try(url, has_token)))
    except* (ClientError, ValueError) as errors:
        if errors.subgroup(ResourceNotFound):
            _report("stopped: a reset or a DeleteTable has removed a table of the demo")
        else:
            _report(f"stopped: {errors.exceptions[0]}")
        _report("the server still runs; restart it for a new demo")


async def _report_events(url: str) -> None:
    events, control = ClusterEvents(), ControlClient(url, _STATUS_MAX_S, direct=True)

    async def read(name: str) -> dict[str, Any]:
        return await trio.to_thread.run_sync(control.request, "GET", name, None, None, abandon_on_cancel=True)

    failures = 0
    while True:
        try:
            # In this order, the faults include the cause of each crash in the status.
            status, listed = await read("cluster"), await read("faults")
        except (ConnectionError, ControlRefused) as error:
            failures += 1
            if failures == _FAILURES_BEFORE_REPORT:
                _report(f"cannot read the cluster's status: {error}")
        else:
            failures = 0
            for line in events.lines(status, listed["faults"], trio.current_time()):
                _report(line)
        await trio.sleep(WATCH_INTERVAL_S)


def _things_to_try(url: str, has_token: bool) -> str:
    # The full path also works in a terminal that has not activated this environment.
    script = shutil.which("trinamo", path=sysconfig.get_path("scripts"))
    program = [script] if script else [sys.executable, "-m", "trinamo.cli.main"]
    commands = ServerCommands(url, program=program)  # all Regions share the tables of the demo
    query = ["query", TRADES, 'ticker = "ACME"', "--index", BY_TICKER, "--descending", "--limit", "5"]
    crash_at = ["fault", "crash-at", "--step", "transaction_committed"]
    token_note = "Crashes and splits need your control token: set TRINAMO_CONTROL_TOKEN for the commands.\n"
    return f"""
A trading service now writes a few trades each second. All its data is made up.
A stream handler keeps each ticker's volume in the table totals. Try these:

1. In another terminal, query the latest trades of a ticker:
   {commands.trinamo(*query)}
2. In the console, click Crash on a node that leads partitions:
   {url}/#/cluster/{TRADES}
3. Split a partition:
   {commands.trinamo("split", TRADES)}

Then click Restart, so that all nodes run, and crash one in the middle of a two-phase commit:
  {commands.trinamo(*crash_at)}
{token_note if has_token else ""}
The trades go on, and the lines below check the totals. Ctrl-C stops the demo.
"""


def _report(line: str) -> None:
    _print(f"demo: {printable(line)}")


def _print(text: str) -> None:
    with suppress(OSError):  # a script may close the pipe after the ready line
        click.echo(text)
