"""Decides which faults a request gets.

    faults      the table of faults
    choices     the planned or random faults of one run
    conflicts   which requests can have a transaction conflict
    pages       which short pages can fail a test
    polling     recognizes a request that only polls

Of its sibling packages it may import `verdicts`.
"""
