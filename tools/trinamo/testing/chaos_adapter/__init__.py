"""`pytest --dynamodb-chaos`: repeats calls of the code under test under disturbances (docs/design/finding-bugs.md).

    def test_deposit(table):
        table.put_item(Item={"id": "a", "balance": 0})
        assert deposit(table, "a", 10) == 10  # reads the item with GetItem, and writes the sum with PutItem

This test passes, although two concurrent deposits can lose money. The *engine*, `trinamo.bugs.chaos`, decides which runs to make,
and judges them. Its docstring defines call, ordinary run, usual run and the other shared terms. This package only records calls,
and makes them on the engine's orders, in two *passes* over the tests:

1. The *first pass* is the ordinary run. Chaos only records that the test makes one call, with two requests.
2. In the *second pass*, after the last test, the test runs again. pytest gets no report of this *hidden run*. Chaos pauses the
   test at the entry, and *examines* the call: it makes the call many times, and undoes the writes of each repeat.
3. The first repeats are control runs. Each later run has a disturbance of one kind, or *behavior*, such as `race` or
   `stale_reads`. For a race, caller A waits between its read and its write, while caller B makes a whole deposit. The balance is
   then 10 and not 20.
4. The test's reports have been *held* back since the first pass. They are now published with a `Note`, which says what
   chaos did to the test. The note has the finding, which fails the test.

If a call cannot be repeated alone, for example because a trigger makes it, chaos makes *reruns* of the whole test instead.

* The `Suite` holds what the engine knows about all calls, and the findings.
* The *journal* is an undo log of the items that requests write. A change of tables cannot be undone, and begins a new *epoch*.
* Each site is either examined or *listed*: the summary names it with a `Reason`. The suite's `coverage` keeps that account.
* A side effect is an action that chaos cannot undo, such as sending a mail. `trinamo.testing.side_effects` has its terms.

`hooks.py` is the plugin, and `kinds.py` reads its option and its marker.

    calls       records a test's calls into the code under test, and chooses the calls to repeat
    isolation   keeps a repeat from affecting other repeats, other tests, other plugins and the world outside
    timing      skips the sleeps of a repeat, and ends a test that hangs
    repeating   repeats a call or a whole test, as the engine orders
    mocks       records and repeats calls whose SDK the test has mocked
    reports     reports the progress and the findings of a run, across its processes
    passes      runs each test as usual, and then runs the chosen tests again

Of its sibling packages it may import `callers`, `clusters`, `patches`, `pytest_hooks`, `routing`, `shared` and `side_effects`.
"""
