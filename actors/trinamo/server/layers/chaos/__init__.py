"""Chaos: shows clients what DynamoDB may do but rarely does (docs/chaos.md).

It only reads and changes the JSON of requests and answers, so it works in front of any engine.

    chaos        performs a request with a given behaviour, by `pages`, `batches` and `stale_reads`
    at_random    the layer of `trinamo dev --chaos`. pytest chooses in another way (`trinamo.testing.chaos`)

The chaos of pytest and that of `trinamo run` also share:

    journal      an undo log of the items that requests write
    stage        applies a plan of `trinamo.chaos` to the requests of one call
    sessions     examines a call that an adapter can repeat, with calls of other tests as `partners`
    subjects     does so for an adapter in another process, by `routes` and `orders`
    effects      takes the side effects that such an adapter reports
    reruns       examines the calls of a test that can only run again as a whole, by `traces` and `replay`

Of its sibling packages it may import none.
"""
