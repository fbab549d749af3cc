"""The one cluster that the fixtures and `mock_dynamodb` of a process share, and the data with which its tests begin.

1. Its URL is fixed before it starts, and stays when it is started again in another mode: clients may be older than a test.
2. A *block* is a test, or the time between `start` and `stop` of a `mock_dynamodb`. The outermost block begins with the
   latest baseline, or with no tables. Blocks inside it share its data.
3. A *baseline* is what `setUpClass` or a fixture of a wider scope has written. Its snapshot is taken when the next block or
   baseline begins.
4. While it is *in use*, DynamoDB's requests are routed to it (`trinamo.testing.routing.router`), and the environment names it.
5. Otherwise the *guard*, if there is one, keeps requests from AWS. It gives way to any endpoint that the project chooses.
"""

import atexit
import os
import socket
import sys
import threading
from collections.abc import Callable, Iterator, Mapping
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import TYPE_CHECKING, Any

from trinamo.testing.routing import environment
from trinamo.testing.routing.fallback_regions import fallback_regions
from trinamo.testing.routing.patches import installed
from trinamo.testing.routing.router import SdkRouter
from trinamo.testing.shared.options import Kind, Options

if TYPE_CHECKING:
    from trinamo.server.service.cluster import Cluster
    from trinamo.testing.clusters.running import RunningCluster
    from trinamo.testing.threaded import ThreadCluster

    BlockingCluster = ThreadCluster | RunningCluster


class WrongOptions(ValueError):
    """The cluster cannot be as a test wants it."""


class _Baseline:
    snapshot: str | None = None


class SharedCluster:
    """Starts the cluster when it is first needed. With an `endpoint`, it is a server that is running already."""

    def __init__(self, defaults: Options, endpoint: str | None = None) -> None:
        self.defaults = defaults
        self.seed: int | None = None
        self.before_request: Callable[[], None] | None = None
        """Is called once, before the next request that is routed outside a block."""
        self.on_start: list[Callable[[Cluster], None]] = []
        """Are called in the thread of each cluster that starts, for example to add layers."""
        self.fresh_blocks = 0
        """Counts the blocks that began with fresh data, and with `--trinamo` the resets of moto."""
        self.outer_mock_has_data: Callable[[], bool] = bool
        """Whether a block would begin inside a mock of moto, whose data it must keep."""
        self.remote: Callable[[], dict[str, Any]] = dict
        """Returns the fields of `Config` that name another endpoint."""
        self.project_root: Path | None = Path.cwd()
        """Where to look for the Region that the application falls back to."""
        self.uses_sandbox = False
        """Whether tests have a sandbox of the server at `endpoint`, and not all of it."""
        self.on_report: Callable[[dict[str, Any]], None] | None = None
        """Gets the sandbox's report on each test, with the findings of the server's adviser."""
        self.ended_test: dict[str, str] = {}
        """The `test` and the `outcome` that the next reset of the sandbox reports."""
        self.fill: Callable[[BlockingCluster], None] = lambda _: None
        """Creates what every test begins with, before the tables of its options. Raises `WrongOptions`."""
        self._sandbox_variables: dict[str, str] = {}
        self._lock = threading.RLock()
        self._resources = ExitStack()
        self._socket: socket.socket | None = None
        if endpoint is None:
            self._socket = self._resources.enter_context(socket.socket())
            self._socket.bind(("127.0.0.1", 0))
            endpoint = f"http://127.0.0.1:{self._socket.getsockname()[1]}"
        self.url = endpoint
        self.router = SdkRouter(endpoint, self._cluster_for_request, in_process=self._socket is not None)
        self.router.account = defaults.account if self._socket is None else None
        self._resources.enter_context(installed(self.router))
        self._variables = self._resources.enter_context(ExitStack())
        self._running = self._resources.enter_context(ExitStack())
        self._cluster: BlockingCluster | None = None
        self._in_thread: ThreadCluster | None = None
        self._kind = defaults.kind(Kind())
        self._baselines: list[_Baseline] = []
        self._blocks = self._called_on_start = 0
        self._faults_ended = False
        self._guards_variables = False

    def __repr__(self) -> str:
        return f"<SharedCluster at {self.url} blocks={self._blocks} baselines={len(self._baselines)}>"

    def close(self) -> None:
        global _current
        if _current is self:
            _current = None
        self._cluster = self._in_thread = None
        self._resources.close()

    def stop(self) -> None:
        """Stop the cluster. The next request starts it again."""
        with self._lock:
            self._cluster = self._in_thread = None
            self._running.close()

    # -- where requests go ------------------------------------------------------------------------------------

    def guard(self, *, variables: bool) -> None:
        """Keep botocore from AWS while the cluster is not in use, and with `variables` also other SDKs and subprocesses."""
        self.router.guards = True
        self._guards_variables = variables
        self.update_guard()

    def update_guard(self, *, for_test: bool = False) -> None:
        """Set the guard's variables, or remove them if the project has chosen an endpoint by now."""
        if self.router.users:
            return
        self._variables.close()
        if not self._guards_variables:
            return
        takes_all = self.router.takes_all is not None
        if for_test and not takes_all and "moto" in sys.modules:  # it answers only what is addressed to AWS
            return
        names = [
            name
            for name, streams in zip(environment.ENDPOINTS, (False, True), strict=True)
            if takes_all or self.router.chosen_endpoint(streams=streams) is None
        ]
        self._variables.enter_context(environment.changed(environment.endpoint_variables(self.url, names)))

    @contextmanager
    def in_use(self) -> Iterator[None]:
        """Route requests to the cluster until the last of these contexts ends. They may overlap without being nested."""
        with self._lock:
            if not self.router.users:
                self._variables.close()
                self._variables.enter_context(self.named_in_environment())
            self.router.users += 1
        try:
            yield
        finally:
            with self._lock:
                self.router.users -= 1
                self.update_guard()

    @contextmanager
    def named_in_environment(self) -> Iterator[None]:
        """Set the variables of the endpoint, and those for credentials and a Region that are missing."""
        missing = environment.missing_credentials(self.key) | self.missing_region({})
        with environment.changed(
            missing | environment.endpoint_variables(self.url) | self._sandbox_variables
        ):
            yield

    def missing_region(self, defaults: Mapping[str, str | None]) -> dict[str, str]:
        """Return the variables for a Region that are missing. `defaults` are those that the project may still set."""
        if self.project_root is None or all(map(os.environ.get, environment.REGIONS)):
            return environment.missing_region(defaults)
        return environment.missing_region({**fallback_regions(self.project_root), **defaults})

    @property
    def key(self) -> str:
        """The access key for a project that has none. A server that is running already takes it for the account."""
        return self.router.account or environment.KEY

    def _cluster_for_request(self) -> "ThreadCluster | None":
        """Start the cluster if necessary. Return it if it runs in this process."""
        if self.before_request is None and self._cluster is not None:
            return self._in_thread  # without the lock: a reset may wait for the trigger that sends this
        with self._lock:
            before, self.before_request = self.before_request, None
            if before is not None and not self._shares_data:
                before()
            if self._cluster is None:
                self._renewed(self.defaults)
            return self._in_thread

    # -- data -------------------------------------------------------------------------------------------------

    @contextmanager
    def block(self, options: Options, *, reset: bool = True) -> Iterator["BlockingCluster"]:
        """Use the cluster, with the tables of `options`. Raises `WrongOptions`."""
        with self.in_use(), self.named_in_environment():
            with self._lock:
                cluster = self._prepared(options, reset=reset)
                self._blocks += 1
                self._faults_ended = False
            try:
                with environment.changed(self._sandbox_variables):  # the sandbox may be new
                    yield cluster
            finally:
                with self._lock:
                    self._blocks -= 1
                    if not self._blocks and not self._faults_ended and cluster is self._cluster:
                        end_faults(cluster)

    def end_faults_early(self, cluster: "BlockingCluster") -> None:
        """End the faults of the innermost block now, and not again when it ends."""
        end_faults(cluster)
        self._faults_ended = not self.is_nested

    @property
    def cluster(self) -> "BlockingCluster | None":
        """None until it is first needed."""
        return self._cluster

    @property
    def in_block(self) -> bool:
        return self._blocks > 0

    @property
    def has_baseline(self) -> bool:
        return bool(self._baselines)

    @property
    def baseline_is_complete(self) -> bool:
        """Whether the latest baseline has its snapshot, so that the next block discards what is written now."""
        return self.has_baseline and self._baselines[-1].snapshot is not None

    @property
    def _shares_data(self) -> bool:
        return self.in_block or self.outer_mock_has_data()

    @property
    def is_nested(self) -> bool:
        """Whether the innermost block is inside another."""
        return self._blocks > 1

    @contextmanager
    def baseline(self, options: Options) -> Iterator["BlockingCluster"]:
        """Let the blocks in this context begin with what is written before the first of them. Raises `WrongOptions`."""
        baseline = _Baseline()
        with self._lock:
            cluster = self._prepared(options, reset=True)
            self._baselines.append(baseline)
        try:
            with environment.changed(self._sandbox_variables):
                yield cluster
        finally:
            with self._lock:
                self._baselines.remove(baseline)
                if baseline.snapshot is not None and cluster is self._cluster:
                    cluster.remove_snapshot(baseline.snapshot)

    def reset(self, options: Options) -> None:
        """Begin anew, also inside a block."""
        with self._lock:
            self._load(self._renewed(options._replace(**self._kind._asdict())), options)

    def renew(self, options: Options) -> None:
        """Return to the latest baseline, or else to an empty cluster with `options`. Raises `WrongOptions`."""
        with self._lock:
            self._renewed(options._replace(**self._kind._asdict()) if self._baselines else options)

    def _prepared(self, options: Options, *, reset: bool) -> "BlockingCluster":
        if self._cluster is None or (reset and not self._shares_data):
            cluster = self._renewed(options)
            self.fresh_blocks += 1
        else:
            cluster = self._cluster
            self._require_kind(options.kind(self._kind))
        self._load(cluster, options)
        return cluster

    def _renewed(self, options: Options) -> "BlockingCluster":
        """Return the cluster, with the data of the latest baseline and nothing else."""
        kind = options.kind(self.defaults.kind(Kind()))
        if self._cluster is None or (kind != self._kind and not self._baselines):
            self.fill(cluster := self._start(kind))
            return cluster
        self._require_kind(kind)
        if not self._baselines:
            self._cluster.reset()
            self.fill(self._cluster)
        elif (latest := self._baselines[-1]).snapshot is None:
            latest.snapshot = self._cluster._take_baseline()
            if self._socket is not None:  # as after a reset, the least policy is that of the test alone
                self._cluster._control_request("DELETE", "policy", {})
        else:
            self._cluster.reset(latest.snapshot)
        return self._cluster

    def _require_kind(self, kind: Kind) -> None:
        for name, wanted, present in zip(Kind._fields, kind, self._kind, strict=True):
            if wanted != present:
                raise WrongOptions(
                    f"tests that begin with prepared data must have the {name} in which it was prepared:"
                    f" {present or 'the default'}, not {wanted or 'the default'}"
                )

    def _start(self, kind: Kind) -> "BlockingCluster":
        account, throttling, regions = kind.account, kind.throttling, kind.regions
        if self._socket is None and throttling:
            raise WrongOptions(
                f"a test cannot change the server at {self.url}: start the server with --throttling"
            )
        if self._socket is None and kind._replace(regions=False) != self.defaults.kind(Kind()):
            raise WrongOptions(f"a test cannot change the mode or the account of the server at {self.url}")
        remote = self.remote()
        if throttling and "upstream" in remote:
            from trinamo.server.control.live_cluster import needs_nodes

            raise needs_nodes("throttling")
        if regions and remote:
            from trinamo.server.control.live_cluster import NeedsNodes

            raise NeedsNodes(  # so the test is skipped
                "regions=True does not work with an upstream or a compared endpoint, which has only one Region"
            )
        self.stop()
        cluster: BlockingCluster
        if self._socket is None:
            from trinamo.testing.clusters.running import ControlRefused, RunningCluster

            try:
                if self.uses_sandbox:
                    cluster = self._open_sandbox()
                else:
                    cluster = self._running.enter_context(
                        RunningCluster(self.url, account, environment.region())
                    )
            except (ConnectionError, ControlRefused) as error:
                raise WrongOptions(f"dynamodb_endpoint: {error}") from None
            if regions and cluster.regions()["shared"]:
                raise WrongOptions(
                    f"regions=True needs a server without --shared, but the server at {self.url} uses it"
                )
        else:
            from trinamo.base.collector import importing

            with importing():
                from trinamo.testing.threaded import cluster_in_thread

            cluster = self._in_thread = self._running.enter_context(
                cluster_in_thread(
                    seed=self.seed,
                    shared=True,
                    account=account,
                    address=self._socket,
                    s3=self.defaults.s3,
                    regions=regions,
                    _settings=kind.settings() | remote,
                )
            )
            self._called_on_start = 0
            self.call_on_start()
        self._cluster, self._kind = cluster, kind
        return cluster

    def _open_sandbox(self) -> "RunningCluster":
        """Clients and subprocesses get its keys. With their own they would reach the server's tables."""
        from trinamo.testing.clusters.sandboxed import SandboxedCluster

        cluster = self._running.enter_context(
            SandboxedCluster(self.url, environment.region(), self.on_report, self.ended_test)
        )
        key, secret = self.router.account, self.router.secret = cluster.keys.key, cluster.keys.secret
        self._sandbox_variables = {"AWS_ACCESS_KEY_ID": key, "AWS_SECRET_ACCESS_KEY": secret}
        return cluster

    def call_on_start(self) -> None:
        """Call those of `on_start` that the running cluster has missed. A request at import starts it before they are added."""
        if self._in_thread is not None:
            from trinamo.testing.threaded import call_with_cluster

            for prepare in self.on_start[self._called_on_start :]:
                call_with_cluster(self._in_thread, prepare)
            self._called_on_start = len(self.on_start)

    def _load(self, cluster: "BlockingCluster", options: Options) -> None:
        """Create the tables of `options`, and then those of the settings: the first table of a name counts."""
        for each in options, self.defaults:
            if not each.tables:
                continue
            account = {"AWS::AccountId": self._kind.account} if self._kind.account else {}
            parameters = {**account, **(self.defaults.parameters or {}), **(each.parameters or {})}
            try:
                cluster.load(*each.tables, parameters=parameters)
            except ValueError as error:
                raise WrongOptions(f"{each.origin}: {error}") from error


def end_faults(cluster: "BlockingCluster") -> None:
    """Remove the faults of a test and undo its crashes, so that the next one begins with all nodes."""
    cluster.faults.clear()
    for node in cluster.describe()["nodes"]:
        if not node["alive"]:
            cluster.faults.restart(node["id"])


_current: SharedCluster | None = None


def shared_cluster(defaults: Options | None = None, endpoint: str | None = None) -> SharedCluster:
    """Return the shared cluster of this process. The arguments count if there is none yet."""
    global _current
    if _current is None:
        _current = SharedCluster(defaults or Options("the settings"), endpoint)
        atexit.register(_current.close)
    return _current
