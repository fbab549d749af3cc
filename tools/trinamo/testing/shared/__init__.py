"""The one cluster that the fixtures and `mock_dynamodb` of a process share, and the data with which its tests begin.

    @pytest.fixture(scope="module")
    def customers(dynamodb_module):
        create_customers("ann", "bob")

    def test_delete(customers, dynamodb_cluster):
        delete_customer("ann")

    def test_count(customers, dynamodb_cluster):
        assert count_customers() == 2

Data belongs to the *scope* that wrote it, and ends with that scope. A scope is the whole run, a fixture, a mock or a
test.

1. While `customers` is set up, it is the *writer*. What it writes becomes a *part* of the data. So do the *declared
   tables* of a scope: those of its marker, or of the *settings* in pytest's configuration.
2. `test_delete` is a *block*: a test or a `mock_dynamodb` whose writes end with it. Before it begins, the fixture's part
   is *saved* as a checkpoint of the cluster.
3. The *view* of `test_count` is the list of parts that it sees, here the fixture's. To *show* that view, the cluster
   returns to the checkpoint, and Ann is back. To *settle* is to save and show until the running scope has its view.

`dynamodb_module`, `dynamodb_class` and `dynamodb_session` are the *sharing fixtures*. A test that has only one of them is
no block but a *sharing test*: it writes for that fixture, so the next such test sees its writes. The option `--trinamo`
*switches* the whole suite to this cluster, also the *other tests*, which do not use Trinamo themselves. Their requests
are then on one of two *sides*: that of moto, whose data ends when moto resets, or that of the project's own endpoint,
whose data lasts.

The *kind* of a cluster is the options that it cannot change while it runs, such as its mode. The *backend* is where the
cluster is: in a thread of this process, or at a running server. docs/design/test-data.md lists the rules' modules.

    cluster           takes the events of pytest, of mocks and of requests
    scopes            decides who owns the present writes, and when they end; it is pure
    views             decides which data an owner sees; it is pure
    parts             the terms of those two
    checkpoints       performs those decisions
    backends          the cluster in this process, or a running server
    declared_tables   reads the tables of markers and settings
    fixture_triggers  renews the triggers of fixtures after resets
    node_changes      undoes a test's `add_node` and `remove_node`
    options           what a test asks of the cluster
    server_copy       the initial tables of a running server, for chaos
    server_run        how a run at a running server ends, and what it can promise
    spare_account     an empty account for subprocesses, if the server rejects the run
    subprocesses      keeps subprocesses in the tests' account at a running server

Of its sibling packages it may import `clusters`, `patches` and `routing`.
"""
