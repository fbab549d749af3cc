"""Chaos: shows clients what DynamoDB may do but rarely does (docs/chaos.md).

It only reads and changes the JSON of requests and answers, so it works in front of any engine.

    behaviours   their names, the requests that each fits, and what users are told about it
    chaos        performs a request with a given behaviour, by `pages`, `batches` and `stale_reads`
    at_random    the layer of `trinamo dev --chaos`. pytest chooses in another way (`trinamo.testing.chaos`)

The chaos of pytest and that of `trinamo run` also share:

    journal      an undo log of the items that requests write
    facts        how the items of two runs are compared
    fillers      made-up items for a page
    expiry       items whose TTL has passed
    verdicts     the rules that judge the requests of a disturbed call
    writes       what the form of a write says about retries and races
    reports      the words of findings

Of its sibling packages it may import none.
"""
