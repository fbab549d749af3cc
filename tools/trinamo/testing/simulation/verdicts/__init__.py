"""Decides how each caller has ended, and what fails a run besides the test function.

In `test_votes` in the parent package, `sim.together` keeps each caller's exception in its `.error`, and does not raise it.
So the assertion could hold although `vote` never works. An error is *unread* if the test does not look at that `.error`.
An unread throttle is tolerated in a run with faults, since faults are meant to cause such errors. An unread `NameError` is a
*programming error*, and fails any run. If all callers die of one, or DynamoDB rejects all their requests as invalid,
the run has tested nothing. Such an *empty pass* fails too.

    endings          the kinds of results and errors
    giving_up        the callers that are not `confirmed`
    expected         the errors that a test expects
    assertions       the failed assertions that callers have caught
    unread_errors    the errors that nobody reads
    empty_pass       a run that has tested nothing
    other_clusters   the use of a cluster outside the simulation

Of its sibling packages it may import `fixtures` and `virtual`.
"""
