"""Skips the sleeps of a repeat, and ends a test that hangs.

    def test_save(table):
        save_with_retries(table, ORDER)  # after an error, it sleeps for five seconds and tries again

When chaos makes the write fail, the repeat reaches that sleep, which is called *back-off*:

1. `waiting` has patched `sleep`, so it returns at once. The five seconds still count as time that the call has waited, in which
   a stale replica would have caught up.
2. `skipped_time` puts the repeat's clock five seconds ahead. That is its *lead*. A loop with a deadline therefore still ends.
3. If a repeat stands still, `cpu_time` tells whether it is computing or blocked.
4. If the hidden run of the test does not end, the `watchdog` interrupts it.

Of its sibling packages it may import none.
"""
