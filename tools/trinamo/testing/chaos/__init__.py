"""`pytest --dynamodb-chaos`: repeats calls of the code under test under disturbances (docs/design/finding-bugs.md).

    hooks, kinds                the plugin; its option and its marker
    first_pass, second_pass     runs each test as usual; runs the chosen tests again
    watched, tap                what the passes know about a test; their layer in the cluster
    attempts, hidden_runs       runs a test without telling pytest; the runs of one test in the second pass
    visits, selection, hazards  records the calls of a test; which of them are worth repeating, and safe to repeat
    examination, endings        offers a call to the engine, and obeys its orders; checks how its control run has ended
    invocations, callers        catches a call at its entry; makes it again in a thread
    patches, leaks              whether an earlier call still has its patches; gives a test its own environment
    old_tables                  lets a fixture create a table that the first pass has left
    arguments, outcomes         the arguments and the result of a call, as JSON
    services, files             restore other AWS services and `tmp_path` after a repeat
    reruns                      runs a whole test again, if its calls cannot be repeated
    mock_patches, mock_values   recognize requests for mocks; copy them as JSON
    mock_visits, mock_repeats   record the calls behind mocks; repeat them
    numbered                    disturbs one place in the ordinary run, for a debugger
    waiting, watchdog           the sleeps of a test, of which back-off is skipped; ends a test that hangs
    skipped_time                moves the clock of a repeated call by its skipped sleeps
    measurements, leftovers     keep the second pass out of coverage; keep its threads from holding up the exit
    supervision, ledger         notice a worker that dies, and keep its results
    progress                    the progress bar, which `trinamo run` also uses
    report, summary             findings and counts for the report
    handover                    the same for `trinamo run --chaos`

Of its sibling packages it may import `callers`, `clusters`, `patches`, `pytest_hooks`, `routing`, `shared` and `side_effects`.
"""
