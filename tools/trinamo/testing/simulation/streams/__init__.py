"""`sim.trigger`: stream handlers as callers. Events, filters and retries are those of `trinamo.triggers`.

    triggers    the triggers of one run, as the driver sees them
    poller      Lambda's part for one trigger: forms batches, and calls the handler until each is finished
    reader      reads the new records of a stream

The server's reader polls on a timer, which would keep a run from skipping idle time. This one reads only after a change.

Of its sibling packages it may import `requests`, `verdicts` and `virtual`.
"""
