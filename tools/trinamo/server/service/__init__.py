"""The cluster as one service, with its control API, status and health.

    def test_retries(dynamodb_cluster):
        dynamodb_cluster.faults.throttle(table="orders", probability=0.5)
        place_order()

1. The test's DynamoDB requests reach `Cluster.handle`. They pass the *layers*, optional steps such as permissions and
   chaos, and then reach the *engine*, which stores the data. That is normally our own nodes. With `--upstream` it is
   another endpoint, and with `--compare` both.
2. Against a running server, `throttle` is a *control request*: `POST /_trinamo/faults`. Each feature has a list of
   *routes* for such requests, and `control_api` joins these lists.
3. The pytest process is a *run*, which the server knows by an ID. Before the next test, the run *returns* to a
   *checkpoint*, a saved state of its tables. That return is also a *reset*: it ends the fault, and whatever else the test
   has left.

The *signer* of a control request is the account that has signed it. A signer is *confined* if it may see and change only that
account, as when `--auth` lists several. With `--processes`, each node has its own process with its own `Cluster`. `everywhere`
then calls a named function in all processes, and `elsewhere` in all others.

    cluster                 builds the parts of the service, runs them, and resets them
    engine                  what the cluster needs of its engine
    control_api             joins the routes, and chooses the process that performs a request
    runs                    the checkpoints of runs; its table says what each kind of reset ends
    open_work               ends the requests and trigger calls in progress, before tables are copied or replaced
    status, health          the answers to `GET cluster` and `GET health`
    *_routes                the control requests of one feature each

Of its sibling packages it may import `checkpoints`, `control`, `layers`, `nodes`, `sandboxes` and `triggers`.
"""
