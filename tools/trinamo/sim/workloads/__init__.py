"""Workloads: clients that use a database while it has faults, and checks of their results.

A workload creates its tables, starts its clients, checks all results, and has metrics. The same workloads run in the
simulator, in tests with a real cluster, and in benchmarks. They do not depend on the injected faults.

    workload   what all of them are, and the stage on which they play
    requests   one request and what is known of its outcome
    metrics    how many requests, and how long they took
    registry   all of them by name; the folders have the workloads, by topic

Of its sibling packages it may import `checks` and `world`.
"""
