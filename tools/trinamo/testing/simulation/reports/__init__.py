"""What the user reads.

When `test_votes` in the parent package fails, its assertion error gets a note with the timeline and a replay command.
The timeline has one *row* for each event: the time, the caller, its line, and what the request did. When a test passes,
a *summary* says how many runs and faults were tried, and what could not be tested.

    report        the note on a failure, and the summary of a pass
    timeline      the rows of a failed run
    changes       the attributes that the timeline shows first
    write_order   the order in which the requests of one instant have taken effect
    untested      what a pass could not test
    orphans       the requests that belong to no caller
    progress      the progress of a long search

Of its sibling packages it may import `virtual`.
"""
