"""Checkpoints of an account's tables. A return to one costs only as much as has changed since.

    sets            the checkpoints of a test run, for all its accounts
    contents        takes and restores the checkpoints of one account
    saved           what a checkpoint contains
    merging         applies the changes of one checkpoint to another
    reverts         finds and undoes the writes of a test
    stream_copies   the records of a stream
    losses          logs a request for what was not restored
    spooled_rows    makes a table's copy from other copies
    seeds           creates initial tables

Of its sibling packages it may import `control` and `init`.
"""
