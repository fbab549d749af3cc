"""`trinamo run --chaos`: finds bugs in a program of any language from its requests (docs/design/finding-bugs.md).

    options           the flags
    search            the ordinary execution, and the order of what follows it
    recorder          the layer that sorts requests by test
    safety            which tests may run again, given their side effects
    jest_preload.cjs  loads the npm package's hooks before Jest's setup files
    hidden            makes one further execution, within the limits of the run
    handover          lets pytest examine its calls itself
    calls             lets another adapter repeat single calls
    reruns            reruns whole tests, as `server.layers.chaos.reruns` asks
    failures          why a hidden execution has failed
    reports           keeps the ordinary execution's reports, by `file_listing` and `report_formats`
    summary           what was examined, and what was not

Of its sibling packages it may import none.
"""
