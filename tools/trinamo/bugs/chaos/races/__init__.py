"""What the rules about second callers and retries share.

    def book(table, show):                       # the code under test
        seats = table.get_item(Key=show)["Item"]["seats"]
        if seats == 0:
            raise SoldOut
        table.put_item(Item=show | {"seats": seats - 1})

    def test_book(table):
        table.put_item(Item=SHOW | {"seats": 5})
        book(table, SHOW)

1. A rule chooses a *pair* of callers, here two calls of `book`. It also chooses a *pause*: the request of caller A that is
   held while caller B runs from start to end, here the PutItem.
2. In the *raced* run, B makes A's read *outdated*, and A's PutItem is a *late* write: one at or after the pause. Four seats
   are left.
3. In a *serial* run, one caller runs after the other. Three seats are left.
4. No serial order ends like the raced run, so this is a race.

Some races need a caller B that no test has, such as one that edits another attribute of the show. Chaos then makes up a
*rival*: a single UpdateItem or DeleteItem of the item that A has read.

A write has an *optimistic lock* if its condition fails after any other caller's write. The attribute that such a condition
tests, and that each write changes, is a *version*. A rival changes no version, so a rule must look for one before it
trusts a race with a rival.

    race_outcomes   step 4: judges a run in which another caller came between a read and a write
    rivals          made-up second callers
    elements        made-up elements of collections, which a rival adds
    lost_elements   shows that a write of a whole collection loses such an element
    skipped_versions  shows the lost data in place of a skipped version
    locks           recognizes an application's optimistic locks
    served          recognizes a caller that gets what the other has stored
    soft_deletes    recognizes a write that marks an item as deleted

Of its sibling packages it may import `outcomes`, `pages` and `records`.
"""
