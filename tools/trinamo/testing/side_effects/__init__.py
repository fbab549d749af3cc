"""Notices what a test does that chaos cannot undo, and stops that in a repeat (docs/design/finding-bugs.md#side-effects).

    contacts                                what a sensor reports, before it happens
    files, sockets, processes, drivers      the sensors
    sensors                                 installs them; `simulate` listens here, without pytest
    open_files                              changes to files that were open before anybody listened
    outputs                                 the files that receive the output of the run
    changed_files                           writes of native code, which are found afterward by their result
    listings, written_bytes                 the evidence for those writes
    scratch                                 the files in the temporary folder that are no side effect
    paths                                   real paths, without the functions that a test may have mocked
    origins                                 whose code makes a contact: the project's, or that of a log or a tool
    objects, moto_state                     snapshots of what can be undone: Python objects, and moto's services
    watch                                   records the side effects of a test, and decides which ones to stop

The sensors stay for the life of the process. Of its sibling packages it may import `callers`, `patches` and `routing`.
"""
