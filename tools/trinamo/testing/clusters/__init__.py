"""The parts of the test clusters, `trinamo.testing.cluster` and `cluster_in_thread`, and their stand-ins for a running
server.

    def test_cost(dynamodb_cluster):
        dynamodb_cluster.load("template.yaml", "orders.csv")
        with dynamodb_cluster.usage() as used:
            list_orders()
        assert used.scans == 0

A *test cluster* is the object through which a test controls the database. This package has the work behind its methods:

1. `load` reads *declarations* of tables, which are CreateTable requests or templates, and *item files*, which have
   their initial items. It then creates the tables (`loading`).
2. `usage` sends *control requests*, those of the API under `/_trinamo/`, which begin and end a *recording* of all
   requests (`used`).
3. The cluster normally runs in a thread of this process. boto3's request then reaches it as an *exchange*: the bytes of
   one HTTP request and its response, passed without a socket.

With the setting `dynamodb_endpoint`, the same test uses a *running server*, such as `trinamo dev`. `RunningCluster` then
has the same methods, and sends them over HTTP. `SandboxedCluster` does so within a *sandbox*: an account of that server
with its own keys and its own copy of the initial tables.

    running, sandboxed              a server that is running already, and one of its sandboxes
    run_hold                        lets that server restore the tables if pytest is killed
    loading, permissions, used      what `load`, `acting_as` and `usage` of a cluster do
    seed_notes                      where notes about item files appear
    exchange, memory_connections    requests from another thread, without a socket
    virtual_time, frozen_time       Trio's virtual time; freezegun and time-machine
    moto_s3, moto_kinesis           moto's buckets, for exports and imports; its data streams, for destinations

Of its sibling packages it may import `patches` and `routing`.
"""
