"""`pytest --dynamodb-chaos`: repeats calls of the code under test under disturbances (docs/design/finding-bugs.md).

    hooks, attempts             the plugin with its two passes; runs a test without telling pytest
    selection, examination      which calls are worth repeating; what is tried with each
    invocations, callers        catches a call at its entry; makes it again in a thread
    objects                     snapshots of Python objects
    repeats, trial, outcomes    one repeat; its layer, which disturbs and records requests; how two repeats are compared
    races, stale_data, failures, pages, batches, expiry     the verdicts, each a `discoveries.Discovery`
    page_layers, probes         the pages that `pages` makes up; how such repeats are compared
    search, excuses, syntax     runs a whole test again, if its calls cannot be repeated
    waiting                     the sleeps of a test, of which back-off is skipped
    report, summary             findings and counts for the report

Of its sibling packages it may import none.
"""
