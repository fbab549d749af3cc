"""Chooses the fix that fits a verdict. The choice never changes the verdict.

    choice    the fix for each kind of finding
    races     for a write that depends on a read
    changes   how such a write changes its item
    retries   for a write that is sent again
    other_writers   the plain writes that an advised transaction would conflict with

A special remedy needs evidence that it applies. Without that, the fix is the general one, which is always correct.
The texts are in `bugs/findings/fixes.py`. Of its sibling packages it may import `outcomes`, `pages`, `races` and `records`.

A fix has about two sentences. For a race, the call also runs twice in a row, which shows whether it has a check, and
whether it adds to a value. No test shows intent: a plain create and a lease send the same requests. So such programs share a
case, and its text has a condition that the reader can check.

A report that advises a transaction ends with its price. It names the other lines that write the same table without one,
unless a key's prefix, such as `USER#`, shows another type of item.

Chaos accepts a call that raises an error, so two tests judge the fixes. In one, eight threads call the fixed functions of
one item, with conflicts, throttles and lost responses. In the other, each faulty function and its fixed versions must give
the same results for serial calls that reach every branch.
"""
