"""The parts of the test clusters, `trinamo.testing.cluster` and `cluster_in_thread`, and their stand-ins for a running server.

    running, sandboxed              a server that is running already, and one of its sandboxes
    loading, permissions, used      what `load`, `acting_as` and `usage` of a cluster do
    seed_notes                      where notes about seeds appear
    exchange, memory_connections    requests from another thread, without a socket
    virtual_time, frozen_time       Trio's virtual time; freezegun and time-machine
    moto_s3, moto_kinesis           moto's buckets, for exports and imports; its data streams, for destinations

Of its sibling packages it may import `patches` and `routing`.
"""
