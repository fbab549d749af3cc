"""What the user reads.

    report        the timeline of a failure, and the summary of a pass
    changes       the attributes that the timeline shows first
    write_order   the order in which the writes of one instant have taken effect
    untested      what a pass could not test
    orphans       the requests that belong to no caller
    progress      the progress of a long search

Of its sibling packages it may import `virtual`.
"""
