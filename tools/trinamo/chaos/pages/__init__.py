"""What the rules about pages and batches share.

    paging       the disturbances of a read, and their experiments
    ranges       the items that a read covers
    fillers      made-up items that fill a page
    growth       whether a range may outgrow one page
    remainders   grades a dropped cursor, or a dropped part of a batch

Of its sibling packages it may import `records`.
"""
