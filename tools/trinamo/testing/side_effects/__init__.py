"""Notices what a test does that chaos cannot undo, and stops that in a repeat (docs/design/finding-bugs.md#side-effects).

    def test_checkout(table):
        save_order(table, "o1")    # sends a PutItem
        send_receipt(table, "o1")  # sends a GetItem, and then connects to a mail server

After the ordinary run, chaos repeats a call many times, or reruns the whole test (`trinamo.bugs.chaos` has these terms). It can undo
the PutItem, but it cannot take back a mail. This package keeps it from sending more mails:

1. Just before `send_receipt` connects, a *sensor* notices it. A sensor is an audit hook, a patch or a callback of `sys.monitoring`. It
   reports a *contact*: a use of something outside Python's objects, such as a file, a socket, a process or a database.
2. A *listener* gets the contact, and decides whether it is a *side effect*. The connection is one. A write to a log or to
   `tmp_path` is not, and neither is a request to Trinamo. The `Watch` of the test records the effect with its lines.
3. Chaos therefore repeats only `save_order`. When the test goes on to `send_receipt`, the watch raises an error in place of
   the connection.

A side effect is *allowed* if the user has agreed to repeats of it, with the comment `# chaos: allow effects`, a marker or a
flag. Even an allowed effect is stopped in a run with made-up input, such as an item that chaos has invented. A *flush* is an
effect that could send what a repeat has left in a library's buffer. A *phase* is the setup, the call or the teardown of a test.
*Native code* is code in C or a similar language. Its writes raise no audit event, so they can only be found afterward.

    contacts                                what a sensor reports, before it happens
    files, sockets, processes, drivers      the sensors
    sensors                                 installs them; `simulate` listens here, without pytest
    open_files                              changes to files that were open before anybody listened
    outputs                                 the files that receive the output of the run
    changed_files                           writes of native code, which are found afterward by their result
    listings, written_bytes                 the evidence for those writes
    scratch                                 *scratch files*: those in the system's temporary folder that are no side effect
    paths                                   real paths, without the functions that a test may have mocked
    origins                                 whose code makes a contact: the project's, or that of a log or a tool
    objects, moto_state                     snapshots of what can be undone: Python objects, and moto's services
    watch                                   records the side effects of a test, and decides which ones to stop

The sensors stay for the life of the process. Of its sibling packages it may import `callers`, `patches` and `routing`.
"""
