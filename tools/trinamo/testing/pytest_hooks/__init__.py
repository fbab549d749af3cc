"""The hooks that the pytest plugin (`testing/plugin.py`) registers. They give tests the cluster, and report on the run.

    @pytest.fixture(scope="module")
    def orders(dynamodb_module):
        return boto3.resource("dynamodb").create_table(**ORDERS)

    def test_put(orders, dynamodb_url):
        orders.put_item(Item={"id": "a"})

1. Before pytest imports this file, `detection` finds the plugin's fixtures in its source. So the project *uses Trinamo*, and
   the plugin starts the *guard*, which keeps DynamoDB requests from reaching AWS.
2. `run` follows pytest through the fixtures and the test, and reports each step to the `SharedCluster`. That object, always named
   `shared`, has the one cluster of the process, and decides which data the cluster holds.
3. `orders` is a *wide* fixture: it has the scope of a class, a module or the session. Its table lasts as long as it does.
4. `dynamodb_url` gives the test a *block*: the time in which the test has its own copy of the data. A *reset* then discards
   the test's item, and ends its faults. With only `dynamodb_module`, a test has no block, and shares its data with later tests.
5. If something has not worked as the user may expect, pytest's summary gets a *notice*. That is a line which fails no test.

The cluster normally runs in pytest's process. With the setting `dynamodb_endpoint`, or under `trinamo run`, the tests use a
*running server* instead. There they may get a *sandbox*, which is an access key with its own copy of the tables.

Chaos and the adviser are the *finders*. They look for bugs in the *code under test*, which is the project without its tests.
`trinamo run --chaos` starts pytest several times, and each start is an *execution*.

With pytest-xdist, *workers* run the tests, and the *controller* prints the summary. So many classes here write their results
to `workeroutput` in `pytest_sessionfinish`, and merge them in `pytest_testnodedown`.

    detection, imports, marks, other_plugins        find out whether a project or a test uses Trinamo
    settings, repeated                              read the settings and options
    table_variables                                 `dynamodb_variables`
    run, fault_seeds, freezing                      give each test the cluster and its seeds; speed up garbage collection
    remote, compare                                 `--dynamodb-upstream` and `--dynamodb-compare`
    advice, sandbox_advice, findings                `--dynamodb-advice`, and the report of both finders
    expensive_tests                                 `--dynamodb-usage`
    caller_headers, effect_reports                  tell a running server what the tests do
    simulations, simulated_fixtures, run_output     connect `simulate` to pytest
    kept_options                                    builds the command that runs a failed test again
    notices, missed_faults, unfired_crashes         show notices; add those about faults without an effect
    fault_targets                                   fails a test whose fault names a table that never existed
    server                                          checks a running server, and names the writes that stay there
    ignored, modes, fixture_settings, cluster_state   fail a test, or add a notice, for a setting that it does not get
    trio_twins, unsupported                         explain the problems that other libraries cause
    failures                                        what a failure shows about its cause, for hints

Of its sibling packages it may import `callers`, `clusters`, `functions`, `patches`, `routing`, `shared`, `side_effects` and `simulation`.
"""
