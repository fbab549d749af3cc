"""Compares the outcomes of runs, and shows the difference in a finding.

In the example of the parent package, two deposits in a row leave `{"balance": 20, "updated": 1700000001}`, and the race
leaves `{"balance": 10, "updated": 1700000002}`. The control runs have shown that `updated` changes by itself. Such values
are *random*, or *noise*, and the others are *steady*. So only the balance counts as a difference, and the finding shows
the *expected* item beside the *actual* one.

    compare     whether two outcomes differ
    times       when a time has only shifted
    versions    which numbers may have gaps
    contrasts   the text that shows where they differ
    evidence    turns a verdict into a finding

Of its sibling packages it may import `records`.
"""
