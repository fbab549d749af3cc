"""`pytest --dynamodb-chaos`: repeats calls of the code under test under disturbances (docs/design/finding-bugs.md).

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
