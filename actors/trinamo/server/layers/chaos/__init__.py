"""Chaos: shows clients what DynamoDB may do but rarely does (docs/chaos.md).

It only reads and changes the JSON of requests and answers, so it works in front of any engine.

    behaviours   their names, the requests that each fits, and what users are told about it
    chaos        performs a request with a given behaviour, by `pages`, `batches` and `stale_reads`
    at_random    the layer of `trinamo dev --chaos`. pytest chooses in another way (`trinamo.testing.chaos`)

Of its sibling packages it may import none.
"""
