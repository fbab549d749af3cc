"""The one cluster that the fixtures and `mock_dynamodb` of a process share, and the data with which its tests begin.

    cluster           takes the events of pytest, of mocks and of requests
    scopes            decides who owns the present writes, and when they end; it is pure
    views             decides which data an owner sees; it is pure
    parts             the terms of those two
    checkpoints       performs those decisions
    backends          the cluster in this process, or a running server
    declared_tables   reads the tables of markers and settings
    fixture_triggers  renews the triggers of fixtures after resets
    options           what a test asks of the cluster
    server_copy       the initial tables of a running server, for chaos
    subprocesses      keeps subprocesses in the tests' account at a running server

Of its sibling packages it may import `clusters`, `patches` and `routing`.
"""
