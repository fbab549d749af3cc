"""`pytest --dynamodb-chaos`: runs each test again under the behaviours that fit its requests (docs/chaos.md).

    hooks      the plugin: which tests run again, and the summary
    search     which runs are made, and when a behaviour is blamed
    attempts   runs a test once more without telling pytest
    trial      the layer of one run: it disturbs requests and records them
    excuses    failures that are no fault of the code under test
    syntax     what the source of that code does with an answer
    waiting    the sleeps of a test, of which back-off is skipped
    report     turns what was found into findings
    summary    what a run has examined and skipped

Of its sibling packages it may import none.
"""
