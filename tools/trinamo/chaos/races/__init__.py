"""What the rules about second callers and retries share.

    race_outcomes   judges a run in which another caller came between a read and a write
    rivals          made-up second callers
    elements        made-up elements of collections, which a rival adds
    locks           recognizes an application's optimistic locks
    soft_deletes    recognizes a write that marks an item as deleted

Of its sibling packages it may import `outcomes`, `pages` and `records`.
"""
