"""The values that describe a run, and the functions that read them.

    runs            the requests of one run, and what they have changed
    results         how a call has ended
    reasons         why a site was not examined, or a run has no verdict
    plans           the faults that a run may meet
    facts           items as plain values
    writes          what a write's expressions do
    held_locks      the lock items that a test holds while it makes a call
    arguments       reads and edits the arguments of a call
    nested_values   reads and replaces the parts of an attribute value

Of its sibling packages it may import none.
"""
