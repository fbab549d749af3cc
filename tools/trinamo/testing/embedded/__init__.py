"""A cluster inside the user's process, behind `trinamo.testing.cluster` and `cluster_in_thread`.

    trio_cluster    the cluster and its ports, in a Trio event loop
    thread          such a loop in a thread of its own
    bridged         the methods of that cluster for another event loop: asyncio's, or Trio's
    loops           waiting for another thread, and running a coroutine in another thread's loop

Of its sibling packages it may import `clusters` and `routing`.
"""
