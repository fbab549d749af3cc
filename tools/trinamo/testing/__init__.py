"""Clusters for tests. They run in the test's own event loop (Trio), or in a thread for any other code.

    async with trinamo.testing.cluster() as cluster:            # asyncio, or Trio with virtual time
        await cluster.request("CreateTable", {...})

    with trinamo.testing.cluster_in_thread() as cluster:        # for synchronous code and boto3
        boto3.client("dynamodb", endpoint_url=cluster.url, ...)

    @trinamo.testing.mock_dynamodb                              # in place of moto's mock_aws
    def test_orders(): ...

    @trinamo.testing.simulate(tables=[LOCKS])                   # concurrent callers, with faults
    def test_lock(sim): ...

They keep their data in memory, unless `data=` names a directory. pytest finds its fixtures without an import
(`trinamo.testing.plugin`).

The files in this folder are the public modules. The packages below it are private. This is what they do with a test:

    @pytest.mark.dynamodb(tables=[ORDERS])
    def test_order(dynamodb_cluster):
        place_order("o1")                                       # the code under test, which uses boto3
        assert count_orders() == 1

1. pytest loads the `plugin`, whose hooks (`pytest_hooks`) follow each test and fixture.
2. The first such test starts the *shared cluster*, which all tests of the process use (`shared`). It runs in a thread
   (`embedded`), unless the setting `dynamodb_endpoint` names a running server. The test gets its *declared tables*, here ORDERS.
3. boto3's requests are *routed*: they reach that cluster in place of AWS (`routing`).
4. `dynamodb_cluster` is a *test cluster*: an object with methods such as `load`, `faults` and `snapshot` (`clusters`). Many of
   these are *control requests*, those of the server's API under `/_trinamo/`.
5. The test is a *block*: its writes end with it. A *reset* before the next test restores the tables, and ends faults and triggers.

`chaos_adapter` repeats a test's calls under faults, and `simulation` runs concurrent callers in virtual time.
`functions` runs the templates' stream functions. `callers` finds the lines
that sent a request, and `side_effects` finds what else the code has touched. `moto` serves suites that were written for moto,
and `patches` has our changes to other libraries.

It may import every package but `cli`, `simulator` and `bench`.
"""

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from trinamo.faults import InvalidFault
    from trinamo.gateway.control_errors import BadControlRequest
    from trinamo.model.requests.errors import ApiError
    from trinamo.testing.clusters.used import Usage
    from trinamo.testing.decorator import MockDynamoDB, mock_dynamodb
    from trinamo.testing.in_process import DirectoryError, TrioCluster, cluster
    from trinamo.testing.simulation.decorator import simulate
    from trinamo.testing.simulation.sim import SimulatedCaller, SimulatedTrigger, Simulation
    from trinamo.testing.simulation.virtual import SimulationStopped
    from trinamo.testing.threaded import ThreadCluster, cluster_in_thread
    from trinamo.triggers import BadMapping

__all__ = [
    "ApiError",
    "BadControlRequest",
    "BadMapping",
    "DirectoryError",
    "InvalidFault",
    "MockDynamoDB",
    "SimulatedCaller",
    "SimulatedTrigger",
    "Simulation",
    "SimulationStopped",
    "ThreadCluster",
    "TrioCluster",
    "Usage",
    "cluster",
    "cluster_in_thread",
    "mock_dynamodb",
    "simulate",
]

_MODULES = {
    "ApiError": "trinamo.model.requests.errors",
    "BadControlRequest": "trinamo.gateway.control_errors",
    "BadMapping": "trinamo.triggers",
    "InvalidFault": "trinamo.faults",
    "DirectoryError": "trinamo.testing.in_process",
    "MockDynamoDB": "trinamo.testing.decorator",
    "mock_dynamodb": "trinamo.testing.decorator",
    "simulate": "trinamo.testing.simulation.decorator",
    "Simulation": "trinamo.testing.simulation.sim",
    "SimulatedCaller": "trinamo.testing.simulation.sim",
    "SimulatedTrigger": "trinamo.testing.simulation.sim",
    "SimulationStopped": "trinamo.testing.simulation.virtual",
    "TrioCluster": "trinamo.testing.in_process",
    "ThreadCluster": "trinamo.testing.threaded",
    "Usage": "trinamo.testing.clusters.used",
    "cluster": "trinamo.testing.in_process",
    "cluster_in_thread": "trinamo.testing.threaded",
}


def __getattr__(name: str) -> object:
    """Import a name when it is first used, since pytest loads this package in every run, whether it is used or not."""
    import importlib

    module = _MODULES.get(name)
    if module is None:
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
    from trinamo.base.collector import importing

    with importing():
        found = globals()[name] = getattr(importlib.import_module(module), name)
    return found
