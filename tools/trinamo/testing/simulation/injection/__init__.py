"""Decides which faults a request gets.

For `test_votes` in the parent package, A sends an UpdateItem. The table of faults says which kinds *fit* that request: a lost
response does, and a stale read does not. The run's *choices* then pick one of those or none, by a plan or at random.
A fault's *size* is the number after its name in a token, such as the writes that `hold2` waits for (`plans.FaultKind`).

    faults      the table of faults
    choices     the planned or random faults of one run
    conflicts   which requests can have a transaction conflict
    pages       which short pages can fail a test
    pauses      which pauses can fail a test
    polling     recognizes a request that only polls

Of its sibling packages it may import `verdicts`.
"""
