"""`sim.trigger`: stream handlers as callers. Events, filters and retries are those of `trinamo.triggers`.

    sim.trigger("votes", count_votes)
    sim.together(vote, vote)
    assert total() == 2

The *trigger* connects the table's stream to the *handler* `count_votes`. After a write to the table, the trigger's *poller*
does what Lambda does: it reads the new records, and calls the handler with a batch. The handler's requests get faults like
those of any caller. If it fails or is killed, it gets the batch again. `sim.together` returns when the handler has caught up.

    triggers    the triggers of one run, as the driver sees them
    poller      Lambda's part for one trigger: forms batches, and calls the handler until each is finished
    reader      reads the new records of a stream

The server's reader polls on a timer, which would keep a run from skipping idle time. This one reads only after a change.

Of its sibling packages it may import `requests`, `verdicts` and `virtual`.
"""
