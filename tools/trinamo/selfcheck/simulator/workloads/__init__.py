"""Workloads: clients that use a database while it has faults, and checks of their results.

A workload creates its tables, starts its clients, checks all results, and has metrics. The same workloads run in the
simulator, in tests with a real cluster, and in benchmarks. They do not depend on the injected faults.

    workload   the interface of a workload, and the environment that it runs in
    requests   one request and what is known of its outcome
    metrics    how many requests, and how long they took
    keys       the keys that clients use
    lifetimes  when items existed, to check reads of many items
    registry   all workloads by name; the subpackages contain the workloads, by topic

Of its sibling packages it may import `checks`.
"""
