"""`pytest --dynamodb-chaos`: repeats calls of the code under test under disturbances (docs/design/finding-bugs.md).

    hooks, kinds                the plugin; its option and its marker
    first_pass, second_pass     runs each test as usual; runs the chosen tests again
    watched, tap                what the passes know about a test; their layer in the cluster
    attempts                    runs a test without telling pytest
    visits, selection           records the calls of a test; which of them are worth repeating
    examination                 offers a call to the engine, and obeys its orders
    invocations, callers        catches a call at its entry; makes it again in a thread
    arguments, outcomes         the arguments and the result of a call, as JSON
    objects, services           restore Python objects and other AWS services after a repeat
    reruns                      runs a whole test again, if its calls cannot be repeated
    mock_patches, mock_values   recognize requests for mocks; copy them as JSON
    mock_visits, mock_repeats   record the calls behind mocks; repeat them
    numbered                    disturbs one place in the ordinary run, for a debugger
    waiting                     the sleeps of a test, of which back-off is skipped
    report, summary             findings and counts for the report
    handover                    the same for `trinamo run --chaos`

Of its sibling packages it may import `routing`.
"""
