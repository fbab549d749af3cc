"""Decides which runs a test gets.

    search      the order of the runs, and the check for determinism
    sweep       one fault at each request
    shrinking   finds the fewest faults that still fail the test

Of its sibling packages it may import `injection`, `reports` and `virtual`.
"""
