"""The hidden execution in which an adapter, such as that for Vitest or Jest, repeats single calls."""

import json
import re
import tempfile
from collections.abc import Collection, Iterator
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Final

import trio

from trinamo.chaos.suite import Suite
from trinamo.cli.run.chaos.recorder import has_faults
from trinamo.cli.run.execution import Command, Execution
from trinamo.server.layers.chain import Place
from trinamo.server.layers.chaos.mocked.offers import MockedOffers
from trinamo.server.layers.chaos.mocked.suite import MockedSuite
from trinamo.server.layers.chaos.subjects import Subjects, sender_of
from trinamo.server.layers.sources import Sources

if TYPE_CHECKING:
    from trinamo.server.service.cluster import Cluster

TICK_S: Final = 0.25


async def repeat_calls(
    command: Command,
    suite: Suite,
    first: Execution,
    tests: Collection[str],
    *,
    kinds: Collection[str],
    sources: Sources,
    mocked: MockedSuite,
    timeout_s: float,
) -> Execution | None:
    """Execute the command once, and add the findings and the coverage of the calls of `tests` to the suite.

    `first` is the ordinary execution. Return None after the timeout, for which the time of repeats does not count.
    """
    cluster, execution = command.cluster, None
    with tempfile.TemporaryDirectory() as folder:
        path = trio.Path(folder, "tests.json")
        await path.write_text(json.dumps(sorted({*tests, *_earlier_tests(first, tests)})))
        environment = {"TRINAMO_TESTS": str(path), "TRINAMO_REPEAT_CALLS": "1"}
        async with trio.open_nursery() as nursery:
            faults = partial(has_faults, cluster)
            layer = Subjects(
                suite, tests, kinds, sources, cluster.layers.engine, cluster.clock, nursery, faults
            )
            sender = partial(sender_of, sources=sources)
            layer.mocked = MockedOffers(mocked, tests, kinds, layer.orders, sender, cluster.clock, nursery)
            cluster.layers.set(Place.CHAOS, layer)
            cluster.sandboxes.on_report.append(layer.on_report)
            nursery.start_soon(_supervise, cluster, layer, timeout_s, nursery.cancel_scope)
            try:
                execution = await command.execute(environment=environment, capture=True)
            finally:
                nursery.cancel_scope.cancel()
                cluster.sandboxes.on_report.remove(layer.on_report)
                cluster.layers.set(Place.CHAOS, None)
    return execution


def mocking_tests(first: Execution) -> set[str]:
    """Return the tests in JavaScript that may mock DynamoDB. Their files decide, so the ordinary execution watches no mock."""
    ran = (report["test"] for report in first.reports if report["outcome"] in ("passed", "failed"))
    files = {test: test.partition(" > ")[0] for test in ran if test}
    mocking = set(filter(_may_mock, set(files.values())))
    return {test for test, file in files.items() if file in mocking}


def _may_mock(file: str) -> bool:
    try:
        text = Path(file).read_bytes().lower() if re.search(r"\.[cm]?[jt]sx?$", file) else b""
    except (OSError, ValueError):  # any client may name a test
        return False
    return bool(re.search(rb"mock|\.fn\(", text) and re.search(rb"dynamo|ddb", text))


def _earlier_tests(first: Execution, tests: Collection[str]) -> Iterator[str]:
    """A test may need the items or the variables that the earlier tests of its file have left."""
    needed = set()
    for report in reversed(first.reports):
        if report["test"] in tests:
            needed.add(report["id"])
        elif report["id"] in needed:
            yield report["test"]


async def _supervise(cluster: "Cluster", layer: Subjects, left_s: float, scope: trio.CancelScope) -> None:
    while left_s > 0:
        await cluster.clock.sleep_until(cluster.clock.monotonic() + TICK_S)
        layer.forget_ended(cluster.sandboxes)
        if not layer.orders:
            left_s -= TICK_S
    scope.cancel()
