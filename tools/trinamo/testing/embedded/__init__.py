"""A cluster inside the user's process, behind `trinamo.testing.cluster` and `cluster_in_thread`.

    async def test_orders():
        async with trinamo.testing.cluster() as cluster:
            await cluster.load(ORDERS)
            await cluster.request("Scan", {"TableName": "orders"})

The nodes always run under Trio. Where they run depends on the test:

1. Under Trio, they run in the test's own event loop, so virtual time works. The test gets a `TrioCluster`.
2. Under asyncio, a `ClusterThread` runs that same `TrioCluster` in its own Trio loop. The test gets a `BridgedCluster`,
   which *bridges* the two loops: each method starts a task in the cluster's loop, and awaits its outcome in the test's
   loop.
3. `cluster_in_thread` uses such a thread too. Its `ThreadCluster` (`trinamo.testing.threaded`) blocks instead of
   awaiting.

`TrioCluster` wraps the `Cluster` of `trinamo.server.service`, the same service that `trinamo dev` runs. Methods such as
`snapshot` are *control requests* to it: those of the API under `/_trinamo/`, here without HTTP. A *trigger* calls a
user's function with the records of a table's stream, as Lambda does.

    trio_cluster    the cluster and its ports, in a Trio event loop
    thread          such a loop in a thread of its own
    bridged         the methods of that cluster for another event loop: asyncio's, or Trio's
    idle_triggers   the triggers that never had a stream to read, for pytest's summary
    loops           waiting for another thread, and running a coroutine in another thread's loop

Of its sibling packages it may import `clusters` and `routing`.
"""
