"""Reports the progress and the findings of a run, across its processes.

Suppose that the parent's example runs with `pytest --dynamodb-chaos -n 2`. pytest-xdist then runs the tests in two *workers*,
and its *controller* prints the results:

1. The worker of `test_deposit` writes the held reports and its progress to files, its *ledger*. The controller reads them
   (`supervision`), and shows the `progress`. If the worker dies, the controller publishes the held reports itself.
2. The worker adds to the finding a command that repeats it (`report`). The finding reaches the controller in the test's note.
3. The `summary` adds up the notes and the coverage of all workers.

Under `trinamo run --chaos`, pytest prints none of this. It *hands over* its results to that command, in a file (`handover`).
`recording` turns off the workers while a baseline of known findings is recorded. `deployed` supplies the check of requests
against the project's deployment templates.

Of its sibling packages it may import none.
"""
