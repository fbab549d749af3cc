"""Decides which runs a test gets.

For `test_votes` in the parent package, the undisturbed run shows two writes, A1 and B1. The sweep then runs plans such as
`A1:hold1`, `B1:hold1` and `A1:lost_answer`. The first failure ends the search. If its plan has several faults, as that of a
random run may, shrinking removes them one by one while the test still fails at the same line.

    search      the order of the runs, and the check for determinism
    sweep       one fault at each request
    shrinking   finds the fewest faults that still fail the test

Of its sibling packages it may import `injection`, `reports` and `virtual`.
"""
