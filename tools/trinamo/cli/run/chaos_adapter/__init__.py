"""`trinamo run --chaos`: finds bugs in a program of any language from its requests (docs/design/finding-bugs.md).

    trinamo run --chaos -- npx vitest run

    test("deposits", async () => {
      await deposit("ann", 10);                  // a GetItem, and then a PutItem
    });

1. The *ordinary* execution, also called the *first*, runs the tests undisturbed. The server records a *trace* of each
   test: its requests, split into its *calls* into the code under test. A *site* is an operation with the lines that lead
   to it.
2. *Hidden* executions follow, whose output is not shown. The test framework's *adapter*, here the npm package, *repeats*
   `deposit` under each *plan* of the engine, such as a second deposit between the read and the write. pytest has the
   engine in its own process, so its tests are *handed over* to it.
3. For sites that no adapter has examined, as in Java or Go, further hidden executions *rerun* whole tests. In a rerun,
   one call of the test meets one plan, and that pair is its *target*. An undisturbed rerun is a *control*.
4. The findings go to the summary, with a list of what was not examined.

A *side effect* is something that chaos cannot undo, such as a sent email. It limits what may run again, unless the user
has *allowed* it. Input that the test never had is *made up*. A time budget divides the kinds of bugs into *stages*, and
steps 2 and 3 are then made for each stage.

The *engine*, `trinamo.bugs.chaos`, plans the *checks*, each of which tries one kind of bug at one place, and judges them. Its
`Suite` holds the findings and the *coverage*, in which each site is either examined or *listed* with the reason why not.
An adapter names the test and the lines of each request in the *caller header*. The server shows requests to chaos through
a *layer*, which is a function that each request passes on its way to the database. A *mocked call* is one whose SDK the
test has mocked, so that it sends no request.

The files are:

    options           the flags
    search            the ordinary execution, and the order of what follows it
    recorder          the layer that sorts requests by test
    deliveries        which requests a trigger's function sends
    safety            which tests may run again, given their side effects
    jest_preload.cjs  loads the npm package's hooks before Jest's setup files
    hidden            makes one further execution, within the limits of the run
    handover          lets pytest examine its calls itself
    calls             lets another adapter repeat single calls
    reruns            reruns whole tests, as `trinamo.server.repeats.reruns` asks
    overlap           whether tests have overlapped, unless `serial_runners` rules that out with `runner_flags` and `go_packages`
    failures          why a hidden execution has failed
    reports           keeps the ordinary execution's reports, by `file_listing` and `report_formats`
    scratch_files     removes the temporary files that only hidden executions have made
    summary           what was examined, and what was not

Of its sibling packages it may import none.
"""
