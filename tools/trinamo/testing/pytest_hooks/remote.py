"""The hooks of `--dynamodb-upstream` and `--dynamodb-compare`. Only a run with one of them loads them.

Both options name a *remote*: another DynamoDB-compatible endpoint, which may be AWS. An upstream stores the tests' data in place
of Trinamo's nodes. A comparison sends each request to both. The hooks have two jobs:

1. The remote's credentials and Region are read once, before the project's first module, because suites replace them with false
   ones. Workers of pytest-xdist get them from their controller.
2. A test that needs Trinamo's own nodes is skipped.
"""

import os
from collections.abc import Generator
from typing import TYPE_CHECKING, Any, Final

import attrs
import pytest
import trio

from trinamo.model.requests.signing import Credentials
from trinamo.server.control.live_cluster import NeedsNodes
from trinamo.server.launch.serve import single_cause
from trinamo.server.remote import Remote
from trinamo.server.upstream.engine import open_engine
from trinamo.server.upstream.forwarder import RemoteFailed
from trinamo.server.upstream.record import default_directory
from trinamo.testing.clusters.frozen_time import real_wall
from trinamo.world import SystemClock

if TYPE_CHECKING:
    from trinamo.testing.shared.cluster import SharedCluster

_FOUND: Final = "trinamo_remote"


class RemoteRun:
    """`field` is "upstream" or "compare": the field of the server's `Config` that gets the remote. Raises `pytest.UsageError`."""

    def __init__(self, config: pytest.Config, field: str, target: str, *, allow_writes: bool) -> None:
        self._config = config
        self._field = field
        self._shared: SharedCluster
        # The tests' tables at the remote are `temporary`. The directory `records` lists them, so that a later run can
        # remove them after a crash. `wall` gives signatures the real time, even if a test freezes the clock.
        try:
            self._remote = Remote(
                target=target,
                allow_writes=allow_writes,
                temporary=True,
                records=default_directory(),
                wall=real_wall(),
            )
        except ValueError as error:
            raise pytest.UsageError(f"--dynamodb-{field} {error}") from None
        if "PYTEST_XDIST_WORKER" not in os.environ:  # a worker's input comes later
            self._settings()

    def attach(self, shared: "SharedCluster") -> None:
        """Make the shared cluster use the remote when it starts."""
        self._shared = shared
        shared.extensions.remote = lambda: {self._field: self._settings()}
        if self._field == "compare":
            from trinamo.testing.pytest_hooks.compare import CompareRun

            self._config.pluginmanager.register(CompareRun(self._config, shared), "trinamo-compare")

    def _settings(self) -> Remote:
        """Return the remote with its Region and credentials. The first call finds those."""
        if self._remote.credentials is None:
            found = getattr(self._config, "workerinput", {}).get(_FOUND) or self._connect()
            region, *credentials = found
            self._remote = attrs.evolve(self._remote, region=region, credentials=Credentials(*credentials))
        return self._remote

    def _connect(self) -> list[str | None]:
        """Return the Region and the credentials with which the engine answers. Removes the tables of crashed runs."""

        async def connect() -> list[str | None]:
            async with open_engine(self._remote, SystemClock()) as engine:
                signer = engine.forwarder.signer
                return [engine.forwarder.region, signer.key, signer.secret, signer.token]

        try:
            return trio.run(connect)
        except (RemoteFailed, BaseExceptionGroup) as error:
            raise pytest.UsageError(f"--dynamodb-{self._field}: {single_cause(error)}") from None

    def pytest_sessionstart(self) -> None:
        self._settings()

    def pytest_report_header(self) -> str:
        return f"dynamodb: {self._field} {self._remote.target}"

    @pytest.hookimpl(optionalhook=True)
    def pytest_configure_node(self, node: Any) -> None:
        remote = self._settings()
        assert remote.credentials is not None
        keys = remote.credentials
        node.workerinput[_FOUND] = [remote.region, keys.key, keys.secret, keys.token]

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_makereport(
        self, item: pytest.Item, call: pytest.CallInfo[None]
    ) -> Generator[None, pytest.TestReport, pytest.TestReport]:
        report = yield
        if report.failed and call.excinfo is not None:
            cause = single_cause(call.excinfo.value)
            if isinstance(cause, NeedsNodes):
                report.outcome = "skipped"
                report.longrepr = str(item.path), (item.location[1] or 0) + 1, str(cause)
        return report

    @pytest.hookimpl(trylast=True)
    def pytest_sessionfinish(self) -> None:
        """Remove the tables now. Later, pytest-xdist would not wait for it."""
        self._shared.stop()
