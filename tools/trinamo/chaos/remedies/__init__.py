"""Chooses the fix that fits a verdict. The choice never changes the verdict.

    choice    the fix for each kind of finding, and the cases that the manual lists
    races     for a write that depends on a read
    changes   how such a write changes its item
    retries   for a write that is sent again
    other_writers   the plain writes that an advised transaction would conflict with

A special remedy needs evidence that it applies. Without that, the fix is the general one, which is always correct.
The texts are in `findings/fixes.py`. Of its sibling packages it may import `pages`, `races` and `records`.
"""
