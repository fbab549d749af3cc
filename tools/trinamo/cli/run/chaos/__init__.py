"""`trinamo run --chaos`: finds bugs in a program of any language from its requests (docs/design/finding-bugs.md).

    options         the flags
    search          executes the command again and again
    schedule        which requests are examined, and which plan each test meets next
    recorder        the layer that records requests and applies the plans
    traces          the requests of one test in one execution, and how two traces are compared
    cases           one request under examination, and the findings about it
    pages, batches, stale_data, failures, races, expiry     the plans and verdicts for each kind of bug
    replay          repeats the recorded requests of a call as a second caller
    summary         what was examined, and what was not

Of its sibling packages it may import none.
"""
