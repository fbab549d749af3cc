"""The behaviors of chaos: they show clients what DynamoDB may do but rarely does (docs/bugs/chaos.md).

They only read and change the JSON of requests and responses, so they work in front of any engine.

    chaos        performs a request with a given behaviour, by `pages`, `batches` and `stale_reads`
    at_random    the layer of `trinamo dev --chaos`. pytest chooses in another way (`trinamo.testing.chaos_adapter`)
    routes       the control requests of adapters, which `trinamo.server.repeats` handles

Of its sibling packages it may import none.
"""
