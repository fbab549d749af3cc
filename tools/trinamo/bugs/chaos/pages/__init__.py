"""What the rules about pages and batches share. They find code that mishandles a response with only a part of the data.

    def total(user):
        return sum(order["price"] for order in table.query(**orders_of(user))["Items"])

    def test_total():
        place_order("ann", price=5)
        assert total("ann") == 5

The test passes, but `total` is wrong once a user has more than 1 MB of orders. The items that the Query covers, here Ann's
orders, are its *range*. A *cursor* is the `LastEvaluatedKey` or `NextToken` with which a page says that more may follow.
Chaos calls `total` again, and answers the Query with made-up pages:

1. It gives the page a cursor. `total` sends no request with that cursor, and returns the same as without it. So the cursor
   is *ignored*.
2. Ignoring a cursor is correct for code that wants only the first items. So chaos makes up *fillers*: items like a real one,
   which is their *model*. With 100 fillers on the first page and more items on a second page, `total` returns less than with
   all of them on one page. So it needs the later items. The items of each page in such a run are its *layout*.
3. A cursor, like the unprocessed part of a batch, is a *remainder*. `total` never *takes* it: it does not read it from the
   response. So it cannot have stored the cursor where chaos does not look.
4. The verdict is *graded*: it stays confirmed, or is lowered to advice. This one is advice, because no test shows that a
   user has so many orders.

    paging       the made-up pages, and the experiments of steps 1 and 2
    ranges       the items that a read covers
    key_lists    a SELECT that lists keys, whose page ends after ten of them
    fillers      makes up the fillers
    remainders   step 3: grades a verdict by whether the code has taken the remainder
    growth       step 4: grades a verdict by whether the range may outgrow one page

Of its sibling packages it may import `records`.
"""
