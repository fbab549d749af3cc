"""Reads what a cluster has besides its tables: faults, an advanced clock, triggers and policies.

`ignored` and `fixture_settings` use the results for their notices, which say that a test does not get one of these. A cluster
that cannot be reached counts as having none of them, because a notice must not fail a test.
"""

from contextlib import suppress
from typing import TYPE_CHECKING, Final

from trinamo.access.namespaces import SANDBOX_PREFIX
from trinamo.gateway.control_errors import BadControlRequest
from trinamo.testing.clusters.running import RunningCluster
from trinamo.testing.clusters.sandboxed import SandboxedCluster
from trinamo.testing.pytest_hooks.modes import Setting
from trinamo.testing.routing import environment

if TYPE_CHECKING:
    from trinamo.server.service.cluster import Cluster
    from trinamo.testing.shared.backends import BlockingCluster

_UNREACHABLE: Final = (RuntimeError, OSError, BadControlRequest)  # a notice must fail no test
_CLOCK: Final = Setting("cluster.clock", "clock.advance()")


def faults_and_clock(cluster: "BlockingCluster") -> set[Setting]:
    """Return the active faults, and whether the clock was advanced. A reset would end both."""
    with suppress(*_UNREACHABLE):
        if isinstance(cluster, RunningCluster):
            return _of_server(cluster)
        from trinamo.testing.threaded import call_with_cluster

        return call_with_cluster(cluster, _of_own_cluster)
    return set()


def _of_own_cluster(cluster: "Cluster") -> set[Setting]:
    """Read the cluster in this process. A slot without a node means that the node has crashed."""
    found = {_fault(fault.name) for fault in cluster.faults.active}
    if len(cluster.nodes) < len(cluster.slots):
        found.add(_fault("crash"))
    if cluster.nodes and cluster.wall_clock.offset_s:
        found.add(_CLOCK)
    return found


def _of_server(cluster: RunningCluster) -> set[Setting]:
    """Ask a running server. Of its listed faults, only those count that this run has added."""
    faults = cluster.control("GET", "faults")["faults"]
    found = {_fault(fault["verb"]) for fault in faults if fault["id"] in cluster.faults.added}
    if isinstance(cluster, SandboxedCluster):  # it rejects crashes and the clock
        return found
    if not all(node["alive"] for node in cluster.describe()["nodes"]):
        found.add(_fault("crash"))
    if cluster.control("GET", "clock")["offset_s"]:
        found.add(_CLOCK)
    return found


def _fault(verb: str) -> Setting:
    return Setting("cluster.faults", f"the fault {verb}")


def triggers_and_policies(url: str, cluster: "BlockingCluster | None") -> set[Setting]:
    """Return the triggers, policies and transaction conflicts that the server at `url` has of its own. `cluster` is that of the tests.

    They apply only to the server's own tables and keys, so tests do not get them in a sandbox or in a copy of the server.
    """
    if isinstance(cluster, SandboxedCluster):
        ask = cluster._as_operator
    else:
        ask = RunningCluster(url, None, environment.REGION)._control_request
    found = set()
    with suppress(*_UNREACHABLE):
        for trigger in ask("GET", "triggers", {})["triggers"]:
            if not trigger.get("account", "").startswith(SANDBOX_PREFIX):
                found.add(Setting("server --trigger", f"the server's trigger on {trigger['table']}"))
    with suppress(*_UNREACHABLE):
        # A key that the server has not issued on request comes from --auth.
        if not all(key["issued"] for key in ask("GET", "permissions", {})["keys"]):
            found.add(Setting("server --auth", "the policies of --auth"))
    with suppress(*_UNREACHABLE):
        if ask("GET", "cluster", {}).get("transaction_conflicts"):
            found.add(Setting("server --transaction-conflicts", "the server's --transaction-conflicts"))
    return found
