"""Repeats users' calls for the rules of `trinamo.bugs.chaos`. The chaos of pytest and that of `trinamo run` share it.

    def test_deposit(table):
        table.put_item(Item={"id": "ann", "balance": 0})
        deposit(table, "ann", 10)                # a GetItem, and then a PutItem

The engine, `trinamo.bugs.chaos`, does no I/O: it yields a plan, such as "hold the PutItem of caller A while caller B deposits
too", and wants the run that results. This package makes that run, in one of two ways:

1. If the test framework's adapter can make the call again, a *session* gives it an *order* for each caller. A `Performer`
   takes the requests of that repeat, applies the plan to them, and records them. The *journal* has logged the items
   that they replaced, and restores those afterward. So every repeat finds a balance of 0.
2. Otherwise the whole test runs again for each plan. That is a *rerun*, and its record is a *trace*. Nobody can make a
   second call then, so caller B is a *replay* of the requests that the call sent in an earlier run.

A *partner* is another call that can be a caller of a race. A *sender* describes where a request comes from: its test, its
call and its lines of code. A *layer* sees each request of the server before the database does. `trinamo.bugs.chaos` defines call,
ordinary run, usual run and the other shared terms.

    journal      an undo log of the items that requests write
    performer    applies a plan of `trinamo.bugs.chaos` to the requests of one call
    sessions     examines a call that an adapter can repeat, with calls of other tests as `partners`
    subjects     does so for an adapter in another process, by `orders` and the control routes of chaos
    effects      takes the side effects that such an adapter reports
    reruns       examines the calls of a test that can only run again as a whole, by `traces` and `replay`
    mocked       examines calls whose SDK the tests have mocked

Of its sibling packages it may import `layers` and `triggers`.
"""
