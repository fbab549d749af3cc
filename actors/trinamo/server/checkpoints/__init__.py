"""Checkpoints of an account's tables. A return to one costs only as much as has changed since.

    contents     the tables of an account, and its checkpoints
    reverts      finds and undoes the writes of a test
    seeds        creates initial tables

Of its sibling packages it may import `control` and `init`.
"""
