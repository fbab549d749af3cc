"""Decides how each caller has ended, and what fails a run besides the test function.

    endings          the kinds of results and errors
    giving_up        the callers that are not `confirmed`
    expected         the errors that a test expects
    assertions       the failed assertions that callers have caught
    unread_errors    the errors that nobody reads
    empty_pass       a run that has tested nothing
    other_clusters   the use of a cluster outside the simulation

Of its sibling packages it may import `fixtures` and `virtual`.
"""
